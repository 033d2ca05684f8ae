"""Runs the command as `python -m godwit_sealed`."""
import sys

from .command import main

sys.exit(main())
