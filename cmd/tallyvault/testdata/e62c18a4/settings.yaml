# The settings of a node and of an agent, as in the installation runbook of e62c18a4.
dir: old/a
genesis: old/genesis.json
key: old/olga.key
policy: oracle_policy.json
decision-log: old/omar.decisions
ops-addr: 127.0.0.1:9501

# Settings of other commands of that release.
asset: BLOCK
lines: true
new: node-d
public-reads: false
vs-etcd:
  - http://127.0.0.1:2379
