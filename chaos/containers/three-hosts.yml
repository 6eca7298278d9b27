# Lets containers stand for a host: the priest has its own address, and the host's name, in a network that all hosts
# share. A browser of this machine reaches it at a port that is free. No name server is asked for a host that is down.
services:
  priest:
    ports: !override ["127.0.0.1::4701"]
    networks: { hosts: { ipv4_address: "${ADDRESS}", aliases: ["${HOST_NAME}"] } }
    dns: 127.0.0.1
  backup: { networks: [hosts], dns: 127.0.0.1 }
  tool: { networks: [hosts], dns: 127.0.0.1 }
networks:
  hosts: { external: true, name: parliament-hosts }
