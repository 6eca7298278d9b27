# Lets a browser of this machine reach a container that stands for a host, at ports that are free.
services:
  priest:
    ports: ["127.0.0.1::4700", "127.0.0.1::4701"]
