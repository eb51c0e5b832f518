"""Submits a reading, disputes its settlement, and withdraws. Run it in the directory of tallyvault dev."""

import time

from tallyvault_api import connect

with connect("genesis.json", "sunny.key") as sunny, connect("genesis.json", "city.key") as city:
    meter = sunny.get("/v1/meters", meter="roof-1")["meters"][0]
    register = int(meter["base"]["register"]) + 2000  # 2.000 kWh more
    now_ms = time.time_ns() // 1_000_000
    reading = sunny.submit("submit_reading", market="energy", meter="roof-1", register=register, measured_at=now_ms)

    settled = next(city.events(after=reading["leaf"], kind="settlement", meter="roof-1"))["receipt"]
    disputes = [{"settlement": settled["settlement"], "owed": 1500}]  # 1.500 kWh
    outcome = city.submit("dispute", market="energy", disputes=disputes, reason="not_owed")
    print("settled:", settled["delta"], "disputed:", outcome["accepted"])

    outcome = city.submit("withdraw", amount=500, payee="DE89370400440532013000")
    print("withdrawal:", outcome["id"])
