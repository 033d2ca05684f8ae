"""Goal: `godwit open` opens the valid test vectors, and leaves no file for the others."""
import hashlib

from rig.edge import seal_vectors
from rig.server import run_godwit


def test_each_vector_has_its_outcome(tmp_path):
    key, sealed, plain = tmp_path / "key", tmp_path / "sealed", tmp_path / "plain"
    key.write_text(seal_vectors.IDENTITY)
    for vector in seal_vectors.vectors():
        sealed.write_bytes(vector.file)
        done = run_godwit("open", str(sealed), "--identity", str(key), "--output", str(plain))
        if vector.opens:
            assert done.returncode == 0, f"{vector.name}: {done.stderr}"
            assert hashlib.sha256(plain.read_bytes()).hexdigest() == vector.outcome, vector.name
            plain.unlink()
        else:
            assert done.returncode in (1, 2), vector.name
            assert ("zstd" in done.stderr) == (vector.outcome == "frame"), f"{vector.name}: {done.stderr}"
        assert sorted(tmp_path.iterdir()) == [key, sealed], vector.name
