#!/usr/bin/env node
import '../dist/parliament.js'
