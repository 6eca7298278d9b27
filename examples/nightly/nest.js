import { Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { Cron, ScheduleModule } from '@nestjs/schedule'
import { Citizen } from 'paxon/client'

const citizen = new Citizen(process.argv[2] ?? 'ws://127.0.0.1:4701', { deadlineMs: 3_600_000 })

class Reports {
  async nightly() {
    const day = new Date().toISOString().slice(0, 10)
    const report = () => console.log('the report is written here')
    await citizen.runOnce(`report/${day}`, report, { rememberMs: 7 * 86_400_000 })
  }
}
class App {}

// In TypeScript these two are the decorators @Cron(…) and @Module(…).
const nightly = Object.getOwnPropertyDescriptor(Reports.prototype, 'nightly')
Cron('0 3 * * *', { timeZone: 'UTC' })(Reports.prototype, 'nightly', nightly)
Module({ imports: [ScheduleModule.forRoot()], providers: [Reports] })(App)
await NestFactory.createApplicationContext(App)
