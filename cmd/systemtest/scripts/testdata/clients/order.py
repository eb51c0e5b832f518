"""order.py PID...: sends signed commands in and out of order. Then it submits one while the nodes with these pids hang."""

import os
import signal
import subprocess
import sys
import time
import unittest
from pathlib import Path

from tallyvault import Refused, Unavailable
from tallyvault_api import OutcomeUnknown, connect

check = unittest.TestCase()
pids = sys.argv[1:]

with connect("genesis.json", "city.key", lane=3) as city:
    first, second, passed, fourth, late = (city.sign("withdraw", amount=amount, payee="order") for amount in (1, 2, 3, 4, 5))
    check.assertRaises(OutcomeUnknown, city.send, late, 0)
    for envelope in (first, second, fourth, first):
        city.send(envelope.json())
    check.assertRaisesRegex(Refused, "did not take effect", city.send, passed)

    try:
        subprocess.run([Path(__file__).with_name("hang.sh"), *pids], check=True)
        began = time.monotonic()
        with check.assertRaises(Unavailable) as raised:
            city.submit("withdraw", timeout=0.2, amount=6, payee="order")
        check.assertNotIsInstance(raised.exception, OutcomeUnknown)
        check.assertLess(time.monotonic() - began, 10, "the call waited for the timeout of a connection")
    finally:
        for pid in pids:
            os.kill(int(pid), signal.SIGCONT)

    city.submit("withdraw", amount=7, payee="order")
    withdrawals = city.get("/v1/treasury/withdrawals", after=None)["withdrawals"]
    print(*sorted(row["amount"] for row in withdrawals if row["payee"] == "order"))
