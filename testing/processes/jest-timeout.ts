// Tests of processes wait for several things in turn. Each wait has a deadline of its own, and this is for their sum.
import { TEST_MS } from '../eventually.js'

jest.setTimeout(TEST_MS)
