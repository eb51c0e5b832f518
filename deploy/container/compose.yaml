# One organisation's node and oracle agent. runbooks/install.md creates the directories
# beside this file, and the settings in them.
name: tallyvault

x-hardened: &hardened
  image: tallyvault
  pull_policy: never # the image is built or loaded on this host
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-service: &service
  <<: *hardened
  network_mode: host
  restart: unless-stopped
  stop_grace_period: 60s

services:
  # Creates the node once, and checks it at every later "up". The recovery sheet goes
  # to a directory that no other service mounts, and never to the log.
  init:
    <<: *hardened
    network_mode: none
    command: node init --config /etc/tallyvault/node.yaml --if-missing --recovery-sheet /sheet/recovery.txt
    volumes:
      - ./node:/var/lib/tallyvault
      - ./node-settings:/etc/tallyvault:ro
      - ./sheet:/sheet

  node:
    <<: *service
    command: serve --config /etc/tallyvault/node.yaml
    depends_on:
      init: {condition: service_completed_successfully}
    volumes:
      - ./node:/var/lib/tallyvault
      - ./node-settings:/etc/tallyvault:ro

  # The agent has its own user and directories, so neither service can read the other's keys.
  # It does not depend on the node, because it uses all nodes of the committee.
  agent:
    <<: *service
    user: "65533:65533"
    command: oracle agent --config /etc/tallyvault-agent/agent.yaml
    volumes:
      - ./agent:/var/lib/tallyvault-agent
      - ./agent-settings:/etc/tallyvault-agent:ro
      - /etc/ssl/certs:/etc/ssl/certs:ro # for references over HTTPS
