#!/bin/sh
# Install GCC 16 and the Python of .python-version from conda-forge into FOLDER, for a Debian
# that has older ones. FOLDER/bin then belongs first on the PATH. The compiler uses Debian's
# headers and libraries, and its programs need nothing in FOLDER.
# usage: toolchain.sh FOLDER; it needs micromamba
set -eu
folder=$(realpath -m "${1:?usage: toolchain.sh FOLDER}")
python=$(cat "$(dirname "$0")/../.python-version")
machine=$(uname -m)
command -v micromamba >/dev/null || {
    echo "toolchain.sh: micromamba is not on the PATH" >&2
    exit 1
}

create() {
    micromamba create -qy --override-channels -c conda-forge -p "$folder/$1" "$2"
}

create gcc "gcc_impl_linux-$(echo "$machine" | sed s/x86_64/64/)=16"
create python "python=$python"
tools=$folder/gcc/bin/$machine-conda-linux-gnu
# These would write the folder of conda's libraries into each program.
rm -f "$folder"/gcc/lib/gcc/*/*/specs
libraries=/usr/lib/$machine-linux-gnu
mkdir -p "$folder/bin"
cat >"$folder/bin/gcc" <<END
#!/bin/sh
exec "$tools-gcc" --sysroot=/ -idirafter /usr/include/$machine-linux-gnu -B$libraries \\
    -Wl,-rpath-link,$libraries:/lib/$machine-linux-gnu "\$@"
END
chmod +x "$folder/bin/gcc"
ln -sf "$tools-gcov" "$folder/bin/gcov"
ln -sf "$folder/python/bin/python$python" "$folder/bin/"
echo "export PATH=$folder/bin:\$PATH"
