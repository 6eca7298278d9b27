import { ActedPage } from './acted.js'
import { showLegend } from './legend.js'
import { startLive } from './live/page.js'
import { startTheme } from './theme.js'

// Both pages load this one script.

startTheme()
showLegend()
if (document.querySelector('main.live') !== null) void startLive()
else new ActedPage().start()
