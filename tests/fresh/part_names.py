"""The parts of these tests (parts.py). The release check reads them without pytest."""
import pathlib

# A test belongs to the first part whose pattern is in "FILE::TEST FIXTURE...". Tests that continue
# each other's work must stay together.
PATTERNS = {
    "make-install": r"_make\.py::(?!test_the_static_agent|test_packages|test_make_test)",
    "make-static": r"_make\.py::test_the_static_agent",
    "make-cross": r"_make\.py::test_packages\[(?!make package-packages)",
    "make-package": r"_make\.py::test_packages",
    "make-test-13": r"_make\.py::test_make_test_on_debian_13",
    "make-test": r"_make\.py::",
    "systemd": r"_services\.py::",
    "kubernetes": r"_containers\.py::.* k8s\b",
    "images": r"_containers\.py::(?!.* machine\b)",
    "drop-in": r"_containers\.py::.* minio_image\b",
    "containers": r"_containers\.py::",
    "rest": r"",
}
NAMES = list(PATTERNS)
TAKEN = pathlib.Path("tests/release-check/taken.json")
