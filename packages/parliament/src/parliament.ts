import { useCompileCache } from './compile-cache.js'
import { noteDescriptors } from './running/descriptors.js'
import { endOnSignals, leaveWithNpm, outliveTerminal } from './signals.js'

noteDescriptors()
endOnSignals()
outliveTerminal()
leaveWithNpm()
useCompileCache()
// Import the rest only after the signal handlers are installed: loading takes a tenth of a second, and must be
// interruptible.
const { endProcess, run } = await import('./index.js')
await endProcess(await run(process.argv.slice(2)))
