# shellcheck shell=sh
# Says from which release of Debian each source of the static agent comes.

# Debian 12 has mbedtls 2.28, which its makers no longer maintain, and a zstd that cannot
# be built without the compression strategies that the agent does not use. Its zlib is old too.
suite_of() {
    case $1 in
    mbedtls | libzstd | zlib) echo trixie ;;
    *) echo bookworm ;;
    esac
}

number_of() {
    case $1 in
    bookworm) echo 12 ;;
    trixie) echo 13 ;;
    esac
}
