import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as messenger from '@paxon/messenger'
import { temporaryFolder } from '../../../testing/folder.ts'
import { Authority, type Issued } from '../../../testing/messenger/authority.ts'
import { tlsFilesFrom, warningsOnStderr } from '../src/reloading/certificates.ts'

jest.mock('@paxon/messenger', () => {
  const actual = jest.requireActual<typeof messenger>('@paxon/messenger')
  return { ...actual, tryCertificates: jest.fn(actual.tryCertificates) }
})
const tried = jest.mocked(messenger.tryCertificates)
const { tryCertificates } = jest.requireActual<typeof messenger>('@paxon/messenger')

const root = new Authority()
const folder = temporaryFolder()
const own = { 'tls-cert': join(folder, 'cert'), 'tls-key': join(folder, 'key') }
const withCa = { ...own, 'tls-ca': join(folder, 'ca') }
writeFileSync(withCa['tls-ca'], root.cert)
afterEach(() => tried.mockImplementation(tryCertificates))

function save({ cert, key }: Issued): void {
  writeFileSync(own['tls-cert'], cert)
  writeFileSync(own['tls-key'], key)
}

test('a start between a new certificate and its key waits for the key', async () => {
  const renewed = root.issue()
  save({ ...renewed, key: root.key })
  tried.mockImplementationOnce((tls) => tryCertificates(tls).finally(() => save(renewed)))
  expect(String((await tlsFilesFrom(withCa)).tls.key)).toBe(renewed.key)
})

test('files that fail in a handshake are refused with --tls-ca, and let a process start without', async () => {
  const noAuthority = new Authority(root, { extensions: 'basicConstraints=CA:FALSE' })
  const { cert, key } = noAuthority.issue()
  save({ cert: cert + noAuthority.cert, key })
  await expect(tlsFilesFrom(withCa)).rejects.toThrow(/^--tls-cert .*handshake/)
  expect(String((await tlsFilesFrom(own)).tls.key)).toBe(key)
})

test('without --tls-ca, a certificate that lacks its intermediate does not replace one that passed', async () => {
  // The root stands in for the authorities that Node knows, which only the handshake sees.
  const middle = new Authority(root)
  tried.mockImplementation((tls) =>
    tryCertificates(String(tls.cert).includes(middle.cert) ? { ...tls, ca: root.cert } : tls),
  )
  const { cert, key } = middle.issue()
  save({ cert: cert + middle.cert, key })
  const files = await tlsFilesFrom(own)
  save(middle.issue())
  const use = jest.fn()
  const warned = await new Promise((resolve) => {
    const warn = (fields: unknown) => {
      stop()
      resolve(fields)
    }
    const stop = files.follow({ ...warningsOnStderr, warn }, use)
  })
  expect(warned).toMatchObject({ event: 'files unusable', why: expect.stringContaining('intermediate') })
  expect(use).not.toHaveBeenCalled()
})
