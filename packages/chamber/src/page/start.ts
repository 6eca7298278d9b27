import { ActedPage } from './acted.ts'
import { startLive } from './console/page.ts'
import { showLegend } from './legend.ts'
import { startTheme } from './theme.ts'

// The entry point of both the console and the tours page.

startTheme()
showLegend()
if (document.querySelector('main.live') !== null) void startLive()
else new ActedPage().start()
