import { Citizen } from 'paxon/client'

const citizen = await Citizen.connect(process.env.PARLIAMENT_URL ?? 'ws://127.0.0.1:4701')
const { value } = await citizen.increment('runs')
console.log(`this is run ${value}`)
citizen.close()
