"""Delivers one measurement of a meter. Run it from a timer, once in each interval:

    python3 example.py genesis.json sunny.key roof-1 1200000
"""

import sqlite3
import sys

from tallyvault import REFUSED, Error, Gateway, Genesis, Key

if len(sys.argv) != 5 or not sys.argv[4].isdecimal():
    print("usage: example.py GENESIS KEY METER REGISTER", file=sys.stderr)
    sys.exit(2)
# A real gateway reads the register from its meter here, as a whole number of the smallest unit.
genesis, key, meter, register = sys.argv[1:]

try:
    with Gateway("outbox.db", Genesis.load(genesis), Key.load(key)) as gateway:
        seq = gateway.outbox.add("energy", meter, int(register))  # on disk, also without a network
        unsent = gateway.send(timeout=60)
        gateway.follow(timeout=10)  # the oracles may have decided on earlier readings

        for reading in gateway.outbox.readings()[-10:]:
            print(reading.seq, reading.meter, reading.register, reading.fate, reading.detail)
        if unsent:
            print(f"{unsent} unsent, kept for the next run: {gateway.obstacle or 'see above'}", file=sys.stderr)
            sys.exit(3)
        sys.exit(1 if gateway.outbox.reading(seq).fate == REFUSED else 0)
except (Error, OSError, sqlite3.Error, ValueError) as error:
    sys.exit(f"example.py: {error}")
