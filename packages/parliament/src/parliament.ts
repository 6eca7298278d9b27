import { useCompileCache } from './compile-cache.js'
import { noteDescriptors } from './running/descriptors.js'
import { endOnSignals, leaveWithNpm, outliveTerminal } from './signals.js'

noteDescriptors()
endOnSignals()
outliveTerminal()
leaveWithNpm()
useCompileCache()
// The rest is loaded afterwards. That takes a tenth of a second, in which a signal must end the process too.
const { endProcess, run } = await import('./index.js')
await endProcess(await run(process.argv.slice(2)))
