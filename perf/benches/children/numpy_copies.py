"""Copies the view that each line of input describes, and answers with the microseconds per copy."""

import json
import os
import sys
import timeit

import numpy as np

for line in sys.stdin:
    dtype, length, shape, strides, copies = json.loads(line)
    data = np.ones(length, dtype)
    view = np.ndarray(shape, dtype, data, strides=[stride * data.itemsize for stride in strides])
    seconds = timeit.timeit(view.copy, number=copies)
    # One write, so that the answer arrives in one piece.
    os.write(1, f"{seconds / copies * 1e6}\n".encode())
