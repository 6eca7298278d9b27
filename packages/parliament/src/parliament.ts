import { useCompileCache } from './compile-cache.ts'
import { noteDescriptors } from './running/descriptors.ts'
import { endOnSignals, leaveWithNpm, outliveTerminal } from './signals.ts'

noteDescriptors()
endOnSignals()
outliveTerminal()
leaveWithNpm()
useCompileCache()
// Import the rest only after the signal handlers are installed: loading takes a tenth of a second, and must be
// interruptible.
const { endProcess, run } = await import('./index.ts')
await endProcess(await run(process.argv.slice(2)))
