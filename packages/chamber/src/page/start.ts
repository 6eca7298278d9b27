import { ActedPage } from './acted.js'
import { startLive } from './console/page.js'
import { showLegend } from './legend.js'
import { startTheme } from './theme.js'

// The entry point of both the console and the tours page.

startTheme()
showLegend()
if (document.querySelector('main.live') !== null) void startLive()
else new ActedPage().start()
