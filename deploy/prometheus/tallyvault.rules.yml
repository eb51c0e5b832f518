# Made by "go test ./deploy/prometheus -update". Prometheus 2.42 or newer reads it.
groups:
  - name: tallyvault
    rules:
      - alert: NoMajority
        expr: "max by (condition) (tallyvault_condition{condition=\"no_majority\"} unless on (instance) (tallyvault_commits == 0 and on (job) sum by (job) (tallyvault_commits) >= max by (job) (tallyvault_members_needed))) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Are commands accepted? Too few nodes are reachable, or they cannot reach a leader."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md"
      - alert: TimeDoubted
        expr: "max by (condition, node) (tallyvault_condition{condition=\"time_doubted\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }}: Are the clocks right? The node's clock is far ahead, and the committee's time has not advanced for 20 s."
          who_can_act: "its operator"
          next_step: "timedatectl"
          runbook: "runbooks/clock.md#the-time-is-doubted"
      - alert: TimeAhead
        expr: "max by (condition) (tallyvault_condition{condition=\"time_ahead\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Are the clocks right? The committee's time is over two minutes ahead of the nodes' clocks."
          who_can_act: "the operators"
          next_step: "timedatectl"
          runbook: "runbooks/clock.md#the-time-is-ahead"
      - alert: NotFinal
        expr: "max by (condition) (tallyvault_condition{condition=\"not_final\"} unless on (instance) (tallyvault_commits == 0 and on (job) sum by (job) (tallyvault_commits) >= max by (job) (tallyvault_members_needed))) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Are outcomes final? Commands or receipts wait for a checkpoint, and none came for 4 s."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md#checkpoints-are-not-cosigned"
      - alert: MarketStalled
        expr: "max by (condition) (tallyvault_condition{condition=\"market_stalled\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Are readings settled? Readings have waited for an oracle quorum for a quarter of their time; not for claims."
          who_can_act: "the oracles"
          next_step: "tallyvault status"
          runbook: "runbooks/energy-stalled.md"
      - alert: PricesEnded
        expr: "max by (condition) (tallyvault_condition{condition=\"prices_ended\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Do readings have a price? A market's price series has ended, and readings are due."
          who_can_act: "the oracles, or the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/prices.md#prices-are-late"
      - alert: PayerWithoutMoney
        expr: "max by (condition) (tallyvault_condition{condition=\"payer_without_money\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Are providers paid? A settlement waits for its payer's money."
          who_can_act: "the payer, and the admins, who record deposits"
          next_step: "tallyvault status"
          runbook: "runbooks/treasury.md#a-payer-has-too-little-money"
      - alert: TreasuryStalled
        expr: "max by (condition) (tallyvault_condition{condition=\"treasury_stalled\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is the treasury stuck? More than 100 payments are overdue for three epochs."
          who_can_act: "the admins"
          next_step: "tallyvault treasury list --status timelocked"
          runbook: "runbooks/treasury.md#it-is-stuck"
      - alert: DiskFull
        expr: "max by (condition, node) (tallyvault_condition{condition=\"disk_full\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }}: Can the nodes write? Less than 5 % of a node's disk is free."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md#disk-problems"
      - alert: FileLost
        expr: "max by (condition, node) (tallyvault_condition{condition=\"file_lost\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }}: Can the nodes restart? A file that a running node needs was deleted, moved or replaced."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md#a-file-is-lost"
      - alert: JournalUnreadable
        expr: "max by (condition, node) (tallyvault_condition{condition=\"journal_unreadable\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }}: Can the nodes read their journals? A part of the journal is corrupt, missing or inaccessible, and is not repaired yet."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md#the-journal-cannot-be-read"
      - alert: HostileMember
        expr: "max by (condition) (tallyvault_condition{condition=\"hostile_member\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Which member misbehaves? A member sent Raft messages, or logged entries, that no honest node writes."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md#a-hostile-member"
      - alert: WitnessContradicts
        expr: "max by (condition) (tallyvault_condition{condition=\"witness_contradicts\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is there only one history? An outside witness has cosigned a checkpoint that this node's journal does not have."
          who_can_act: "the admins"
          next_step: "tallyvault witness list"
          runbook: "runbooks/witnesses.md#a-witness-has-another-history"
      - alert: ReceiptsDelayed
        expr: "max by (condition) (tallyvault_condition{condition=\"receipts_delayed\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Can people get receipts? Fewer outside witnesses cosign than the committee requires, for 5 s."
          who_can_act: "the admins"
          next_step: "tallyvault witness list"
          runbook: "runbooks/witnesses.md#a-witness-does-not-cosign"
      - alert: OneMoreFailureStopsUs
        expr: "max by (condition) (tallyvault_condition{condition=\"one_more_failure_stops_us\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Can a node fail? The committee has no spare node."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md"
      - alert: NodeSilent
        expr: "max by (condition, node) (tallyvault_condition{condition=\"node_silent\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Are all nodes up? A node has been unreachable for 3 s."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md"
      - alert: NodeCutOff
        expr: "max by (condition, node) (tallyvault_condition{condition=\"node_cut_off\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Do all nodes take part? A node cannot reach a leader, although enough others are up."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md#a-node-is-cut-off"
      - alert: ConditionsStale
        expr: "max by (condition, node) (tallyvault_condition{condition=\"conditions_stale\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Are the conditions up to date? A node's last checks are older than 15 s, or 2 min for those of all meters and payers; more beyond 500,000 meters and settlements."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md#the-conditions-are-stale"
      - alert: WitnessSilent
        expr: "max by (condition) (tallyvault_condition{condition=\"witness_silent\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do all outside witnesses cosign? An outside witness has not cosigned for 5 s."
          who_can_act: "the admins"
          next_step: "tallyvault witness list"
          runbook: "runbooks/witnesses.md#a-witness-does-not-cosign"
      - alert: Paused
        expr: "max by (condition) (tallyvault_condition{condition=\"paused\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Is money paid out? A pause is in force."
          who_can_act: "the admins"
          next_step: "tallyvault treasury unpause --help"
          runbook: "runbooks/treasury.md"
      - alert: RefusedEntry
        expr: "max by (condition) (tallyvault_condition{condition=\"refused_entry\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Does a leader misbehave? A leader logged an entry that no honest node writes."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md#a-refused-entry"
      - alert: OracleSilent
        expr: "max by (condition) (tallyvault_condition{condition=\"oracle_silent\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do all oracles vote? Readings were decided without the oracle for 5 s, plus up to a minute in a market that settles in batches."
          who_can_act: "the oracle"
          next_step: "tallyvault status"
          runbook: "runbooks/energy-stalled.md#an-oracle-is-silent"
      - alert: OracleOutvoted
        expr: "max by (condition) (tallyvault_condition{condition=\"oracle_outvoted\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do the oracles agree? More than a tenth of the oracle's votes of this and the previous hour, and at least five, were outvoted."
          who_can_act: "the oracle, and the admins, who set weights"
          next_step: "tallyvault status"
          runbook: "runbooks/energy-stalled.md#an-oracle-is-outvoted"
      - alert: OracleContradictsItself
        expr: "max by (condition) (tallyvault_condition{condition=\"oracle_contradicts_itself\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Is an oracle honest? The oracle voted in two ways on a reading, and its weight was not set since."
          who_can_act: "the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/register.md#how-reliable-is-an-oracle"
      - alert: PricesEnding
        expr: "max by (condition) (tallyvault_condition{condition=\"prices_ending\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Will readings have a price? A market's price series ends within six hours, or has ended while no reading is due."
          who_can_act: "the oracles, or the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/prices.md#prices-are-late"
      - alert: PricesDiffer
        expr: "max by (condition) (tallyvault_condition{condition=\"prices_differ\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do the oracles agree on prices? Two oracles state different prices for a time after the series."
          who_can_act: "the oracles"
          next_step: "tallyvault status"
          runbook: "runbooks/prices.md#oracles-differ"
      - alert: MeterNotCounting
        expr: "max by (condition) (tallyvault_condition{condition=\"meter_not_counting\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do my readings count? The last three readings of the meter credited nothing, its first one expired, or oracles excluded units of the last one; a catch-up or standstill must take over two hours; not for claims."
          who_can_act: "the provider"
          next_step: "tallyvault status"
          runbook: "runbooks/energy-stalled.md#a-meter-sends-and-nothing-counts"
      - alert: UnitsExcluded
        expr: "max by (condition) (tallyvault_condition{condition=\"units_excluded\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Were units of mine excluded? Oracles excluded units that the provider can still dispute; not for claims."
          who_can_act: "the provider"
          next_step: "tallyvault status"
          runbook: "runbooks/energy-stalled.md#units-are-excluded"
      - alert: ExclusionsRepeated
        expr: "max by (condition) (tallyvault_condition{condition=\"exclusions_repeated\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do I pay for a faulty meter? Oracles excluded units of three readings of a meter whose money is not released yet; not for claims."
          who_can_act: "the payer, or the admins"
          next_step: "tallyvault dispute open --help"
          runbook: "runbooks/energy-stalled.md#a-meter-has-repeated-exclusions"
      - alert: StartTooLow
        expr: "max by (condition) (tallyvault_condition{condition=\"start_too_low\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do I pay for a device's past? A meter's first reading exceeds its start value by more than its capacity allows (for a day at most), and the money is not released yet; not for claims."
          who_can_act: "the payer, or the admins"
          next_step: "tallyvault dispute open --help"
          runbook: "runbooks/energy-stalled.md#a-start-is-too-low"
      - alert: MeterStalled
        expr: "max by (condition) (tallyvault_condition{condition=\"meter_stalled\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do the oracles decide on every meter? Oracles disagree on a reading or pass it over for a quarter of its time, or fail to agree on excluded units; not for claims."
          who_can_act: "the oracles"
          next_step: "tallyvault status"
          runbook: "runbooks/energy-stalled.md#a-meter-stalls"
      - alert: ProviderDisputed
        expr: "max by (condition) (tallyvault_condition{condition=\"provider_disputed\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Is my money disputed? A dispute against a provider is open, and the provider has not agreed; not for claims."
          who_can_act: "the provider"
          next_step: "tallyvault dispute list"
          runbook: "runbooks/disputes.md#you-were-accused"
      - alert: MeterSilent
        expr: "max by (condition) (tallyvault_condition{condition=\"meter_silent\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Are all meters reporting? Four readings in a row are missing, unless they wait for prices, or oracles have seven days or more to vote; not for retired meters or suspended providers."
          who_can_act: "the provider"
          next_step: "tallyvault status"
          runbook: "runbooks/energy-stalled.md#a-meter-is-silent"
      - alert: MeterHasGaps
        expr: "max by (condition) (tallyvault_condition{condition=\"meter_has_gaps\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do my readings get their mean price? In the last day, a reading got the lowest price of its time, as it came over 90 minutes after the one before."
          who_can_act: "the provider"
          next_step: "tallyvault status"
          runbook: "runbooks/prices.md#a-meter-is-paid-for-gaps"
      - alert: ClaimOverdue
        expr: "max by (condition) (tallyvault_condition{condition=\"claim_overdue\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Are claims sent and verified in time? A claim is missing 14 days after its month, or the oracles have used three quarters of their time for its verdict."
          who_can_act: "the provider"
          next_step: "tallyvault claim list"
          runbook: "runbooks/fund.md#a-claim-is-overdue"
      - alert: PayerLow
        expr: "max by (condition) (tallyvault_condition{condition=\"payer_low\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "How long does the money last? At the present rate, the payer's money runs out within one dispute window."
          who_can_act: "the payer"
          next_step: "tallyvault status"
          runbook: "runbooks/treasury.md#a-payer-has-too-little-money"
      - alert: AgreementNearCeiling
        expr: "max by (condition) (tallyvault_condition{condition=\"agreement_near_ceiling\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Does an agreement have room? 80 % of the ceiling of a running agreement are used."
          who_can_act: "the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md#an-agreement-nears-its-ceiling-or-its-end"
      - alert: AgreementEnding
        expr: "max by (condition) (tallyvault_condition{condition=\"agreement_ending\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Does an agreement end soon? An agreement ends within 30 days, and is in the last fifth of its time."
          who_can_act: "the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md#an-agreement-nears-its-ceiling-or-its-end"
      - alert: UnitsWaiting
        expr: "max by (condition) (tallyvault_condition{condition=\"units_waiting\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Are all delivered units paid? Units did not fit below the ceiling of an agreement, and wait."
          who_can_act: "the admins, who raise the ceiling, and the provider"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md#units-wait-above-a-ceiling"
      - alert: CommandWaiting
        expr: "max by (condition) (tallyvault_condition{condition=\"command_waiting\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do all admins know what will change? A command of the admins waits for their delay, and can still be vetoed."
          who_can_act: "the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md#a-command-waits-for-the-delay"
      - alert: TreasuryWithoutMoney
        expr: "max by (condition) (tallyvault_condition{condition=\"treasury_without_money\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Can the treasury pay? An approved disbursement waits for money."
          who_can_act: "the admins"
          next_step: "tallyvault treasury balance"
          runbook: "runbooks/treasury.md#it-is-stuck"
      - alert: DisbursementOverdue
        expr: "max by (condition) (tallyvault_condition{condition=\"disbursement_overdue\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Was a payment made? An approved payment is due, and cannot be made until somebody acts."
          who_can_act: "the admins, or its proposer"
          next_step: "tallyvault status"
          runbook: "runbooks/treasury.md#a-payment-is-overdue"
      - alert: BudgetExhausted
        expr: "max by (condition) (tallyvault_condition{condition=\"budget_exhausted\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do payments fit their budgets? An approved payment is due, and does not fit a budget."
          who_can_act: "the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md#a-payment-waits-for-a-budget"
      - alert: VoteLapsing
        expr: "max by (condition) (tallyvault_condition{condition=\"vote_lapsing\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Does a vote need me? Three quarters of the vote's time are over, and a quorum is missing."
          who_can_act: "the voters"
          next_step: "tallyvault treasury list --status voting"
          runbook: "runbooks/treasury.md#a-vote-is-about-to-lapse"
      - alert: InvoiceTwice
        expr: "max by (condition) (tallyvault_condition{condition=\"invoice_twice\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Is an invoice paid twice? A payment under way has the recipient and the invoice number or text of an earlier one."
          who_can_act: "the voters, and the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/treasury.md#an-invoice-may-be-paid-twice"
      - alert: PayoutUnrecorded
        expr: "max by (condition) (tallyvault_condition{condition=\"payout_unrecorded\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Did the bank pay? A payout was sent two days ago, and its result is not recorded."
          who_can_act: "the admins"
          next_step: "tallyvault treasury payouts"
          runbook: "runbooks/treasury.md#a-payout-has-no-result"
      - alert: LineUndecided
        expr: "max by (condition) (tallyvault_condition{condition=\"line_undecided\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Is every line of the bank booked? A recorded line of a bank statement is undecided; a debit holds back the transfers that it may have paid."
          who_can_act: "the admins"
          next_step: "tallyvault treasury record-statement --post"
          runbook: "runbooks/treasury.md#a-line-is-undecided"
      - alert: PayoutNotSent
        expr: "max by (condition) (tallyvault_condition{condition=\"payout_not_sent\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Is a withdrawal left from a recovery? A withdrawal was open at a recovery, and is neither paid nor recalled."
          who_can_act: "the admins"
          next_step: "tallyvault treasury payouts"
          runbook: "runbooks/alarms.md#a-withdrawal-was-not-sent"
      - alert: PayeeUnpaid
        expr: "max by (condition) (tallyvault_condition{condition=\"payee_unpaid\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Will each payee get its money? An approved payment to a payee has failed, come back or expired, cannot go to its account, or has had no transfer for 35 days."
          who_can_act: "the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/treasury.md#a-payee-is-not-paid"
      - alert: WithdrawalsNearLimit
        expr: "max by (condition) (tallyvault_condition{condition=\"withdrawals_near_limit\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Is there room for more withdrawals? The ledger has half of the 1,048,576 withdrawals that it can store."
          who_can_act: "the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md#withdrawals-near-their-limit"
      - alert: PayoutOwed
        expr: "max by (condition) (tallyvault_condition{condition=\"payout_owed\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do the books agree with the bank? An account lacks the money for a debit, or for a payout that a recovery has lost."
          who_can_act: "the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/recover-committee.md#a-lost-payout-is-owed"
      - alert: CorrectionOwed
        expr: "max by (condition) (tallyvault_condition{condition=\"correction_owed\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Has corrected money come back? A provider lacks the money for a correction."
          who_can_act: "the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/disputes.md#the-company-repays"
      - alert: CorrectionMistaken
        expr: "max by (condition) (tallyvault_condition{condition=\"correction_mistaken\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do corrections fit their settlements? A correction contradicts its settlement, and is owed or was collected within 45 days."
          who_can_act: "the admins"
          next_step: "tallyvault status"
          runbook: "runbooks/disputes.md#a-correction-is-a-mistake"
      - alert: DisputeOverdue
        expr: "max by (condition) (tallyvault_condition{condition=\"dispute_overdue\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Are disputes decided? A dispute is open for longer than the market's dispute_epochs."
          who_can_act: "the admins"
          next_step: "tallyvault dispute list"
          runbook: "runbooks/disputes.md"
      - alert: DiskLow
        expr: "max by (condition, node) (tallyvault_condition{condition=\"disk_low\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Can the nodes write? Less than 15 % of a node's disk is free."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md#disk-problems"
      - alert: StorageError
        expr: "max by (condition, node) (tallyvault_condition{condition=\"storage_error\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Can the nodes use their other files? An operation on another file of the node failed, and has not succeeded since."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md#a-file-cannot-be-used"
      - alert: JournalRepaired
        expr: "max by (condition, node) (tallyvault_condition{condition=\"journal_repaired\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Are the nodes' disks sound? The node has repaired a file of its journal within the last hour."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md#the-journal-cannot-be-read"
      - alert: ScrubLate
        expr: "max by (condition, node) (tallyvault_condition{condition=\"scrub_late\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Does each node check its old records? The last full check of the node's journal is older than two days, plus 5 s for each segment."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md#the-scrub-is-late"
      - alert: SnapshotFailing
        expr: "max by (condition, node) (tallyvault_condition{condition=\"snapshot_failing\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Do the nodes take snapshots? A snapshot cannot be written, read or received, or has been due for ten snapshot intervals."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md#snapshots-fail"
      - alert: AuditorBehind
        expr: "max by (condition, node) (tallyvault_condition{condition=\"auditor_behind\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Does each node check its ledger? The node's auditor has stopped, or is five minutes late."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md#the-auditor-of-a-node-is-behind"
      - alert: ClockOff
        expr: "max by (condition, node) (tallyvault_condition{condition=\"clock_off\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Are the clocks right? A node's clock and the committee's time differ by more than 5 s."
          who_can_act: "its operator"
          next_step: "timedatectl"
          runbook: "runbooks/node-down.md#a-clock-is-wrong"
      - alert: VersionsDiffer
        expr: "max by (condition) (tallyvault_condition{condition=\"versions_differ\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do all nodes run the same release? The nodes run more than one release."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/upgrade.md"
      - alert: NodeBehind
        expr: "max by (condition, node) (tallyvault_condition{condition=\"node_behind\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Does every node support the protocol version? The node's release does not support the active or the scheduled protocol version."
          who_can_act: "its operator"
          next_step: "tallyvault rules show"
          runbook: "runbooks/upgrade.md#a-node-is-behind"
      - alert: RulesInactive
        expr: "max by (condition) (tallyvault_condition{condition=\"rules_inactive\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Can a new protocol version be activated? Enough nodes support a later protocol version than the active one."
          who_can_act: "the admins"
          next_step: "tallyvault rules show"
          runbook: "runbooks/upgrade.md#4-activate-the-new-rules"
      - alert: KeyEnding
        expr: "max by (condition) (tallyvault_condition{condition=\"key_ending\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Can I still sign next week? The last key of a principal expires within seven days."
          who_can_act: "its owner, and the admins, who register another key"
          next_step: "tallyvault status"
          runbook: "runbooks/keys.md#a-principals-last-key-ends"
      - alert: OldKeyInUse
        expr: "max by (condition) (tallyvault_condition{condition=\"old_key_in_use\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Do all my programs have the new key? A rotated key still signs commands or reads, and the new key has not taken over."
          who_can_act: "its owner, who restarts the program"
          next_step: "tallyvault status"
          runbook: "runbooks/keys.md#an-old-key-is-still-in-use"
      - alert: BackupOld
        expr: "max by (condition) (tallyvault_condition{condition=\"backup_old\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Can we recover from a disaster? No backup of the journal was reported for three days."
          who_can_act: "the admins, or an auditor"
          next_step: "tallyvault status"
          runbook: "runbooks/backup.md"
      - alert: CertificateEnding
        expr: "max by (condition, node) (tallyvault_condition{condition=\"certificate_ending\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }}: Can clients still connect next week? The operator's TLS certificate expires within 14 days."
          who_can_act: "its operator"
          next_step: "tallyvault status"
          runbook: "runbooks/install.md#renew-a-certificate"
      - alert: Conservation
        expr: "max by (condition) (tallyvault_condition{condition=\"conservation\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is the committee honest and healthy? The alarm is raised."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md"
      - alert: LedgerOutOfBalance
        expr: "max by (condition) (tallyvault_condition{condition=\"ledger_out_of_balance\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is the committee honest and healthy? The alarm is raised."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md"
      - alert: BooksDisagree
        expr: "max by (condition) (tallyvault_condition{condition=\"books_disagree\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is the committee honest and healthy? The alarm is raised."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md"
      - alert: ContradictingCosignature
        expr: "max by (condition) (tallyvault_condition{condition=\"contradicting_cosignature\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is the committee honest and healthy? The alarm is raised."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md"
      - alert: JournalAltered
        expr: "max by (condition) (tallyvault_condition{condition=\"journal_altered\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is the committee honest and healthy? The alarm is raised."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md"
      - alert: RefusedSnapshot
        expr: "max by (condition) (tallyvault_condition{condition=\"refused_snapshot\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is the committee honest and healthy? The alarm is raised."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md"
      - alert: FalseAnswerOfLeader
        expr: "max by (condition) (tallyvault_condition{condition=\"false_answer_of_leader\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is the committee honest and healthy? The alarm is raised."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md"
      - alert: ForwardedNotApplied
        expr: "max by (condition) (tallyvault_condition{condition=\"forwarded_not_applied\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is the committee honest and healthy? The alarm is raised."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md"
      - alert: IdleLeader
        expr: "max by (condition) (tallyvault_condition{condition=\"idle_leader\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is the committee honest and healthy? The alarm is raised."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md"
      - alert: ClockDiffers
        expr: "max by (condition) (tallyvault_condition{condition=\"clock_differs\"}) > 0"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Is the committee honest and healthy? The alarm is raised."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/alarms.md"
      - alert: NoNodeAnswers
        expr: "(sum(up{job=\"tallyvault\"}) or vector(0)) == 0"
        for: 15s
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus reaches no node. Alerts about conditions resolve, although nothing is fixed."
          who_can_act: "the operators"
          next_step: "sudo tallyvault node doctor --config /etc/tallyvault/node.yaml"
          runbook: "runbooks/node-down.md"
      - alert: NodeDown
        expr: "up{job=\"tallyvault\"} == 0"
        for: 30s
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot reach {{ $labels.instance }}."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/node-down.md"
      - alert: OracleSlow
        expr: "max by (market) (histogram_quantile(0.95, sum by (instance, market, le) (rate(oracle_excess_latency_seconds_bucket[5m])))) > 10"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The 95th percentile of the time to a quorum in market {{ $labels.market }} is more than 10 s above the time for which agents hold votes."
          who_can_act: "the oracles"
          next_step: "tallyvault reading list --status open"
          runbook: "runbooks/energy-stalled.md"
      - alert: OracleVerySlow
        expr: "max by (market) (histogram_quantile(0.95, sum by (instance, market, le) (rate(oracle_excess_latency_seconds_bucket[5m])))) > 30"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The 95th percentile of the time to a quorum in market {{ $labels.market }} is more than 30 s above the time for which agents hold votes."
          who_can_act: "the oracles"
          next_step: "tallyvault reading list --status open"
          runbook: "runbooks/energy-stalled.md"
      - alert: SignatureFailures
        expr: "sum(increase(energy_signature_failure_total[5m])) > 5"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "More than 1 commands a minute have a wrong signature or key."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/refusals.md#signatureinvalid"
      - alert: ManySignatureFailures
        expr: "sum(increase(energy_signature_failure_total[5m])) > 50"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "More than 10 commands a minute have a wrong signature or key."
          who_can_act: "the operators"
          next_step: "tallyvault status"
          runbook: "runbooks/refusals.md#signatureinvalid"
      - alert: ReceiptsInvalid
        expr: "sum by (instance, market) (increase(receipt_validation_errors_total[15m])) > 0.001 * sum by (instance, market) (increase(receipt_emitted_total[15m]))"
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot prove more than 0.1 % of its receipts in market {{ $labels.market }}."
          who_can_act: "its operator"
          next_step: "sudo tallyvault audit --genesis /etc/tallyvault/genesis.json --journal /var/lib/tallyvault/journal"
          runbook: "runbooks/receipts-flatlining.md#receipts-do-not-verify"
      - alert: AgentDown
        expr: "up{job=\"tallyvault-agent\"} == 0"
        for: 30s
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot reach the oracle agent at {{ $labels.instance }}."
          who_can_act: "the oracle"
          next_step: "systemctl status tallyvault-agent"
          runbook: "runbooks/energy-stalled.md#an-oracle-is-silent"
      - alert: GatewayDown
        expr: "up{job=\"tallyvault-gateway\"} == 0"
        for: 30s
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot reach the gateway at {{ $labels.instance }}."
          who_can_act: "the provider"
          next_step: "systemctl status tallyvault-gateway"
          runbook: "runbooks/gateway.md#monitor-it"
      - alert: GatewaySourceDown
        expr: "gateway_sources_down > 0"
        for: 5m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The gateway at {{ $labels.instance }} cannot read a broker or URL."
          who_can_act: "the provider"
          next_step: "sudo journalctl -u tallyvault-gateway"
          runbook: "runbooks/gateway.md#monitor-it"
      - alert: GatewayMeterSilent
        expr: "gateway_silent_meters > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The gateway at {{ $labels.instance }} has had no value of a meter for two intervals."
          who_can_act: "the provider"
          next_step: "sudo journalctl -u tallyvault-gateway"
          runbook: "runbooks/gateway.md#monitor-it"
      - alert: GatewayCannotSend
        expr: "gateway_unsent_readings - gateway_unpriced_readings > 0 unless on (job, instance) increase(gateway_readings_total{stage=\"accepted\"}[5m]) > 0"
        for: 10m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The gateway at {{ $labels.instance }} cannot reach the cluster, or must keep its readings for now."
          who_can_act: "the provider"
          next_step: "sudo journalctl -u tallyvault-gateway"
          runbook: "runbooks/gateway.md#when-readings-are-not-sent"
      - alert: GatewayLosesReadings
        expr: "sum by (job, instance) (increase(gateway_readings_total{stage=~\"refused|dropped\"}[30m])) > 0"
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The gateway at {{ $labels.instance }} has had readings refused, or has dropped them from a full outbox."
          who_can_act: "the provider"
          next_step: "sudo journalctl -u tallyvault-gateway"
          runbook: "runbooks/gateway.md#monitor-it"
      - alert: GatewayWaitsForPrices
        expr: "gateway_unpriced_readings > 0"
        for: 15m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The gateway at {{ $labels.instance }} has readings after the end of the price series."
          who_can_act: "the provider"
          next_step: "sudo journalctl -u tallyvault-gateway"
          runbook: "runbooks/gateway.md#when-readings-wait-for-their-prices"
      - alert: GatewayHoldsMeter
        expr: "gateway_held_meters > 0"
        for: 24h
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The gateway at {{ $labels.instance }} has held the values of a fallen counter for a day."
          who_can_act: "the provider"
          next_step: "sudo journalctl -u tallyvault-gateway"
          runbook: "runbooks/gateway.md#when-a-counter-falls"
      # Always fires: if it does not reach you, no alert does.
      - alert: Watchdog
        expr: vector(1)
        labels: {severity: none}
        annotations: {summary: Alerts arrive.}
