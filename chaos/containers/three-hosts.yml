# Lets containers stand for a host: the priest has its own address, and the host's name, in a network that all hosts
# share. A browser of this machine reaches it at a port that is free.
services:
  priest:
    ports: !override ["127.0.0.1::4701"]
    networks: { hosts: { ipv4_address: "${ADDRESS}", aliases: ["${HOST_NAME}"] } }
  backup:
    networks: [hosts]
networks:
  hosts: { external: true, name: parliament-hosts }
