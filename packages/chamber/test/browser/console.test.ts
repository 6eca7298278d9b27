import { readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClientList } from '@paxon/wire'
import type { Page } from 'playwright-core'
import { DEADLINE_MS, eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { setTeams } from '../../../../testing/processes/many-teams.js'
import { HOSTILE } from '../book.ts'
import { accessibilityFaults, inNewTab, inWholeBrowser } from './in-browser.ts'

/** `parliament console` against `serve`, in a browser that trusts no extra certificate. */

jest.setTimeout(240_000)

const PHONE = { width: 360, height: 740 }

let link = 'http://127.0.0.1'

inWholeBrowser(
  'the console',
  ({ origin }) => origin === new URL(link).origin,
  (newPage) => {
    const cluster = new Cluster()
    const client = () => cluster.citizen(undefined, { deadlineMs: DEADLINE_MS })
    let running: ReturnType<Cluster['spawn']>
    let page: Page

    beforeAll(async () => {
      await cluster.start()
      running = cluster.spawn('console', ...cluster.target)
      link = String((await running.says(() => true)).console)
    })
    afterAll(() => cluster.remove())
    beforeEach(async () => {
      page = await newPage()
      page.setDefaultTimeout(DEADLINE_MS)
    })

    const shows = (selector: string, hasText: string | RegExp) => page.locator(selector, { hasText }).first().waitFor()
    const isHealthy = () => shows('#verdict.healthy', '3 of 3')
    const show = (name: string) => page.getByRole('link', { name, exact: true }).first().press('Enter')
    /** In the dialog that is on top, if there is one. */
    const press = (name: string) =>
      page.locator('body, dialog').last().getByRole('button', { name, exact: true }).first().press('Enter')
    const expectUsable = async () => {
      const tooWide = `[...document.querySelectorAll('html, main, dialog, dialog ol')].filter((one) => one.scrollWidth > one.clientWidth).length`
      expect([await page.evaluate(tooWide), await page.locator('img, [onerror]').count()]).toEqual([0, 0])
      expect(await accessibilityFaults(page)).toEqual([])
    }

    test('can be shown to others, gets no secret, and writes nothing', async () => {
      const citizen = client()
      await citizen.put('cfg/large', 'v'.repeat(20_000))
      const { decree } = await citizen.put('cfg/db/password', 'open sesame')
      await page.addInitScript("Object.defineProperty(navigator, 'language', { value: 'en-US@posix' })")
      let received = ''
      page.on('websocket', (socket) =>
        socket.on('framereceived', ({ payload }) => {
          received += payload
        }),
      )
      await page.goto(link)
      await shows('#decrees li', /put cfg\/db\/password\d{4}-.*UTC, by /)
      await shows('#priests [data-name=beta]', `${cluster.urlOf('beta')}legislator`)
      await shows('#hour [data-name=writes]', /\d\/s/)
      expect(await page.locator('#stage, a[target]').filter({ visible: true }).count()).toBe(0)
      await expectUsable()
      await show('Paxos at work')
      await shows('.drawing', 'cfg/db/pass')
      await shows('#tours a', 'Guided tours')
      expect(await page.content()).not.toMatch(/sesame|session/)
      expect([page.url().includes('token'), await page.context().cookies()]).toEqual([false, []])
      await expectUsable()
      await page.reload()
      await press('Show values and housekeeping')
      await shows('#decrees li', 'open sesame')
      await shows('#decrees li', 'put cfg/large')
      await page.setViewportSize(PHONE)
      for (const view of ['Overview', 'Clients', 'Keys', 'Locks', 'Priests']) {
        await show(view)
        await shows('#verdict.healthy', cluster.ready.parliament.slice(0, 8))
      }
      await shows('#machines [data-name=beta]', /wss:.*legislator.*\d\.\d+\.\d.*iB.*MiB.*iB.*UTC.*UTC/)
      await expectUsable()
      expect((await citizen.get('cfg/large')).decree).toBe(decree)
      expect(received).toContain('welcome')
      expect(received).not.toContain(readFileSync(join(cluster.charter, 'secret'), 'utf8').trim())
    })

    test('undoes an overwrite and a deletion by keyboard on a phone, but no write that it has not shown', async () => {
      const citizen = client()
      const good = `host\n${HOSTILE}\r\nport`
      for (const value of [good, 'host\nwrong\nport']) await citizen.put('app/db', value)
      await page.setViewportSize(PHONE)
      await page.goto(`${link}&view=keys`)
      await show('app/db')
      await press('History')
      await shows('.past li:first-child del', HOSTILE)
      expect(await page.locator('.past li:first-child ins').allTextContents()).toEqual(['+ wrong'])
      await expectUsable()
      await press('Put back…')
      await citizen.put('app/db', 'theirs')
      await press('Put back')
      await shows('dialog [role=alert]', 'meanwhile')
      expect((await citizen.get('app/db')).value).toBe('theirs')
      await press('Cancel')
      await shows('.past ins', 'theirs')
      await page.locator('.past li:last-child button').first().press('Enter')
      await press('Put back')
      await shows('.past li:first-child del', 'theirs')
      expect((await citizen.get('app/db')).value).toBe(good)
      await press('Close')

      await citizen.put(HOSTILE, 'brief', { ttlMs: 600_000 })
      await citizen.delete(HOSTILE)
      await press('Deleted keys')
      await press('Put back…')
      await shows('dialog', 'permanent')
      await expectUsable()
      await press('Put back')
      await shows('.past', 'no deleted keys')
      const { value, ttlMs } = await citizen.get(HOSTILE)
      expect([value, ttlMs]).toEqual(['brief', undefined])
    })

    test('opens a tab, a folder and a key in a new tab, with links that give a stranger nothing', async () => {
      const key = `links/${HOSTILE} &view=locks#%41+\n/one`
      await client().putAll([[key, 'odd'], ...Array.from({ length: 30 }, (_, at) => [`links/z/${at}`, ''] as const)])
      const token = link.split('#token=')[1] ?? ''
      const sent: string[] = []
      page.context().on('request', (request) => sent.push(request.url(), request.headers().referer ?? ''))
      await page.goto(link)
      await isHealthy()
      const first = page
      const open = async (name: string | RegExp) => {
        page = await inNewTab(page.getByRole('link', { name }).first())
        await isHealthy()
        expect(`${page.url()} ${await page.content()}`).not.toContain(token)
      }
      await open(/^Keys$/)
      await first.close()
      await open('links/')
      await page.getByRole('searchbox').first().fill('links/<')
      await open('/one')
      expect(await page.getByRole('dialog').getByLabel('Value').inputValue()).toBe('odd')
      const copied = page.url()
      await press('Cancel')
      await page.waitForURL(({ hash }) => !hash.includes('key='))
      expect(sent.join()).not.toContain(token)
      expect(await page.evaluate('localStorage.length + sessionStorage.length')).toBe(0)
      page = await newPage()
      await page.goto(copied)
      await shows('#verdict.unknown', 'parliament console')
    })

    test('names who floods, who holds a lock and who waits, and who has filled the store', async () => {
      const named = (name: string | false) => cluster.citizen(undefined, { name, deadlineMs: DEADLINE_MS })
      const [flooder, filler, holder, waiter] = [named(HOSTILE), named('filler.js'), named('holder.js'), named(false)]
      await filler.putAll([1, 2, 3].map((at) => [`blobs/${at}`, 'v'.repeat(700_000)] as const))
      const { token } = await holder.acquire('nightly', { ttlMs: 600_000 })
      waiter.acquire('nightly', { ttlMs: 600_000 }).catch(() => {})
      await page.goto(link)
      await isHealthy()
      const flood = async () => {
        while (await flooder.page({ prefix: 'blobs/' }).catch(() => null)) await sleep(100)
      }
      void flood()
      await shows('#busiest tbody tr:first-child', HOSTILE)
      await show('All clients')
      await shows(
        '#clients .clients tbody tr:first-child',
        new RegExp(`pid ${process.pid} on .*127\\.0\\.0\\.1:\\d+.*main secret.*blobs/`),
      )
      await press(`Slow… ${HOSTILE}`)
      await shows('dialog', 'has the main secret')
      await press('Close')
      flooder.close()
      await page.getByLabel('Order').selectOption('written')
      await shows('#clients .clients tbody tr:first-child', /filler\.js.*2 MiB/)
      await expectUsable()
      await show('nightly')
      await shows('#locks ul', `holder.js (pid ${process.pid} on `)
      await shows('#locks ul', 'held for at least')
      await shows('#locks ol', 'no name (127.0.0.1:')
      await press(`Free nightly, token ${token}`)
      await shows('dialog', 'holder.js (pid')
      await press('Cancel')
      await page.setViewportSize(PHONE)
      await expectUsable()
      await page.locator('#locks ol a').press('Enter')
      await shows('#clients .clients tbody tr:only-child', 'no name')
      await expectUsable()

      await show('Keys')
      await press('Sizes')
      await shows('.sizes h2', /The store has about 2 MiB in \d+ keys/)
      await shows('.sizes tbody tr:first-child', 'blobs/32 MiB')
      await expectUsable()
      await show('blobs/')
      await page.locator('.sizes').waitFor({ state: 'hidden' })
      await press('Sizes')
      await shows('.sizes h2', 'blobs/ has about 2 MiB in 3 keys')
      await filler.deletePrefix('blobs/')
      await Promise.all([waiter, holder].map((citizen) => citizen[Symbol.asyncDispose]()))
    })

    test("slows a flooder's account with one confirmation, lifts that, and reports no limit that it has not set", async () => {
      const { accounts } = client()
      const limits = async () => (await accounts.list()).accounts.map(({ rate, bandwidth }) => [rate, bandwidth])
      const { secret } = await accounts.add('billing', { write: ['billing/'], read: [HOSTILE] })
      const flooder = cluster.citizen(undefined, { secret, name: 'flood.js', deadlineMs: DEADLINE_MS })
      const flood = async () => {
        while (await flooder.put('billing/a', 'v'.repeat(20_000)).catch(() => null)) await sleep(20)
      }
      void flood()
      await page.goto(link)
      await press('Slow… flood.js')
      await page.getByLabel('Writes a second').fill('0')
      await press('Set the limits')
      await shows('dialog [role=alert]', 'Nothing was changed')
      await page.getByLabel('Writes a second').fill('7')
      await page.getByLabel('KiB a second').fill('40')
      await accounts.set('billing', { rate: 5_000 })
      await press('Set the limits')
      await shows('dialog [role=alert]', 'meanwhile')
      expect(await limits()).toEqual([[5_000, null]])
      await page.setViewportSize(PHONE)
      await expectUsable()
      await press('Cancel')

      await press('Slow… flood.js')
      await page.getByLabel('KiB a second').fill('40')
      const rate = Number(await page.getByLabel('Writes a second').inputValue())
      await press('Set the limits')
      await shows('.accounts [data-name=billing]', `${rate} writes and 40 KiB a second`)
      expect(await limits()).toEqual([[rate, 40 * 1_024]])
      await shows('.accounts [data-head="refused/s"] .bad', /\d/)
      await shows('#clients .clients tbody tr:only-child', 'flood.js')
      // Secrets and salts are the only long runs of such digits, but for the id of the parliament.
      expect((await page.content()).replace(cluster.ready.parliament, '')).not.toMatch(/[0-9a-f]{32}/)
      await expectUsable()
      await shows('#problems', 'billing is being slowed')
      await page.reload()
      await press('Put back… billing')
      await press('Put the limits back')
      await shows('.accounts [data-name=billing]', '5,000 writes a second')
      expect(await limits()).toEqual([[5_000, null]])
      await press('Lift… billing')
      await press('Lift the limits')
      await shows('.accounts [data-name=billing]', 'no rate limit')
      expect(await limits()).toEqual([[null, null]])
      flooder.close()
      await show('All accounts and clients')
      await shows('[data-name=bystanders]', 'consoles')
      expect(await page.locator('#clients .clients tbody th', { hasText: 'parliament found' }).count()).toBe(0)
      await page.locator('[data-name=bystanders] button').press('Enter')
      await shows('#clients .clients tbody th', 'parliament found')
    })

    test("opens no tab on an error with a team's URL, is refused nothing, and says when that URL has ended", async () => {
      const admin = client()
      const { url, secret } = await admin.accounts.add('shop', {
        write: ['teams/shop/'],
        read: ['cfg/', 'cfg/db/'],
        rate: 50,
      })
      await admin.putAll(['cfg/plan', 'teams/shop/plan', 'teams/other/plan'].map((key) => [key, 'gold'] as const))
      const own = cluster.spawn('console', '--url', url)
      const main = link
      link = String((await own.says(() => true)).console)
      try {
        await page.goto(link)
        const opens = async (tab: string, selector: string, text: string | RegExp) => {
          await show(tab)
          await shows(selector, text)
          expect(await page.locator('main .bad').filter({ visible: true }).allTextContents()).toEqual([])
        }
        await opens('Overview', '#decrees li', /^put teams\/shop\/plan\d/)
        await shows('#teams .bar', '0 (the limit is 50)')
        await opens('Priests', '#machines', 'alpha')
        await opens('Clients', '.accounts tbody', /^shop.*teams\/shop\/.*cfg\/.*50 writes a second$/)
        await opens('Locks', '#locks tbody', /^cfg\/readteams\/shop\/read and write$/)
        await opens('teams/shop/', '#locks', 'Nobody holds a lock')
        await opens('Paxos at work', '#caption', 'presides')
        await opens('Keys', '#keys tbody', /^cfg\/readteams\/shop\/read and write$/)
        expect(await page.getByRole('button', { name: 'Deleted keys' }).count()).toBe(0)
        await expectUsable()
        await opens('teams/shop/', '#keys tbody', 'gold')
        await page.getByRole('searchbox').first().fill('cfg/p')
        await opens('cfg/plan', 'dialog', 'may only read')
        expect(await page.locator('dialog button').allTextContents()).toEqual(['History', 'Close'])
        await press('History')
        await shows('.past ins', 'gold')
        expect(await page.locator('button:visible', { hasText: /Undo|Put back|New key/ }).count()).toBe(0)
        const { clients } = (await cluster.json('clients')) as unknown as ClientList
        const refusals = clients.filter(({ entry }) => entry === 'shop').map(({ total }) => total.refusals)
        expect(new Set(refusals)).toEqual(new Set([0]))
        await admin.limitPrefix('teams/shop/', 100_000)
        await admin.put('teams/shop/large', 'x'.repeat(95_000))
        await page.keyboard.press('Escape')
        await page.evaluate("location.hash = 'view=overview'")
        const shop = cluster.citizen(undefined, { secret })
        await eventually('the page says that the quota refuses writes', async () => {
          await expect(shop.put('teams/shop/more', 'x'.repeat(9_000))).rejects.toThrow('teams/shop/')
          return /shop are being refused.*teams\/shop\//.exec(`${await page.locator('#problems').textContent()}`)
        }).finally(() => shop.close())
        await admin.limitPrefix('teams/shop/', null)
        await page.evaluate("location.hash = 'view=keys&prefix=teams/shop/late'")
        await press('New key…')
        await press('Save')
        await page.getByRole('dialog').waitFor({ state: 'detached' })
        await press('New key…')
        await admin.accounts.remove('shop')
        await shows('#verdict.unknown', 'Access refused')
        await press('Save')
        await shows('dialog [role=alert]', /It has failed.*secret/)
      } finally {
        await page.close()
        link = main
        await own.stop('SIGINT')
      }
    })

    test("finds one of many teams with an operator's URL, slows it and frees its lock, but shows no key", async () => {
      const admin = client()
      const names = Array.from({ length: 70 }, (_, n) => `many${n + 10}`)
      await setTeams(cluster, names, 2 ** 20)
      const { url } = await admin.accounts.add('ada', { operate: true })
      await admin.acquire('many79/job')
      const own = cluster.spawn('console', '--url', url)
      const main = link
      link = String((await own.says(() => true)).console)
      try {
        await page.goto(link)
        await isHealthy()
        await shows('#hour [data-name=writes]', /\d\/s/)
        await shows('#store', '62 more quotas')
        await show('Clients')
        await shows('.accounts', `Show the busiest 64 of ${(await admin.accounts.list()).accounts.length} accounts`)
        await page.getByRole('searchbox', { name: 'Find an account' }).fill('many79')
        await shows('.accounts tbody', /^many79.*of its quota/)
        await expectUsable()
        await press('Slow… many79')
        await shows('dialog', 'Writes a second')
        await press('Set the limits')
        await shows('.accounts tbody', /^many79.*10 writes/)
        await show('Locks')
        await page.getByRole('button', { name: /^Free many79\/job/ }).press('Enter')
        await page.locator('dialog').getByRole('button', { name: /^Free/ }).press('Enter')
        await eventually('the lock is free', async () => (await admin.lockStatus('many79/job')).holders.length === 0)
        await show('Keys')
        await shows('#keys', 'may read nothing')
        const { clients } = (await cluster.json('clients')) as unknown as ClientList
        const refusals = clients.filter(({ entry }) => entry === 'ada').map(({ total }) => total.refusals)
        expect(new Set(refusals)).toEqual(new Set([0]))
      } finally {
        await page.close()
        link = main
        await own.stop('SIGINT')
        await setTeams(cluster, names, null)
        await admin.accounts.remove('ada')
      }
    })

    test('keeps the lease of a registered key, and warns before it takes that away', async () => {
      const citizen = client()
      const registration = await citizen.register('node', 'mine', { onError() {} })
      const { lease } = await citizen.get('node')
      const save = async (value: string) => {
        await page.getByRole('textbox', { name: 'Value' }).last().fill(value)
        await press('Save')
        await page.getByRole('dialog').waitFor({ state: 'detached' })
        const got = await citizen.get('node')
        return [got.value, got.lease]
      }
      await page.setViewportSize(PHONE)
      await page.goto(`${link}&view=keys`)
      await show('node')
      await shows('dialog .why', `lease ${lease}`)
      expect(await save('kept')).toEqual(['kept', lease])
      await show('node')
      await page.getByLabel('Keep the lease').uncheck()
      await shows('dialog .why.bad', 'takes the lease away')
      await expectUsable()
      expect(await save('taken')).toEqual(['taken', undefined])
      await show('node')
      await shows('dialog .why', 'Version')
      expect(await page.getByLabel('Keep the lease').isVisible()).toBe(false)
      await Promise.all([registration.end(), citizen.delete('node')])
    })

    test('opens one editor on a double click, and says how a save ends that the user has not waited for', async () => {
      const citizen = client()
      const key = 'a1️⃣👨‍👩‍👧'
      await citizen.put(key, `${'v'.repeat(196)}👨‍👩‍👧`)
      await page.goto(`${link}&view=keys&prefix=a1`)
      await shows('#keys td', /^v{196}…$/)
      await page.getByRole('link', { name: key, exact: true }).evaluate((one) => [one.click(), one.click()])
      const saveAndLeave = async (value: string) => {
        await page.getByRole('dialog').getByLabel('Value').fill(value)
        expect(await page.locator('dialog').count()).toBe(1)
        for (const name of cluster.names) await cluster.signal(name, 'SIGSTOP')
        try {
          await press('Save')
          await shows('dialog [role=status]', 'under way')
          await press('Close')
          await page.getByRole('dialog').waitFor({ state: 'detached' })
          await shows('#pending', 'under way')
        } finally {
          cluster.thaw()
        }
      }
      await saveAndLeave('late')
      await shows('#pending', `Saving ${key}: It has passed.`)
      await expectUsable()
      expect((await citizen.get(key)).value).toBe('late')
      await press('Dismiss')

      await show(key)
      await shows('dialog .why', 'Version')
      await citizen.put(key, 'theirs')
      await saveAndLeave('too late')
      await shows('dialog [role=alert]', 'Nothing was written')
      expect(await page.getByRole('dialog').getByLabel('Value').inputValue()).toBe('too late')
      await press('I have seen it: go on with my text')
      await press('Save')
      await page.getByRole('dialog').waitFor({ state: 'detached' })
      expect(await page.locator('#pending').textContent()).not.toContain('Nothing was written')
      await show('Overview')
      await shows('#happenings', 'at most an hour')
      await citizen.delete(key)
    })

    test('shows each kind of write on every view through a long outage, and says truly how it has ended', async () => {
      const citizen = client()
      await citizen.putAll(['saved', 'deleted', 'undone'].map((name) => [`slow/${name}`, 'old']))
      await citizen.put('slow/undone', 'mistake')
      await citizen.acquire('slow/lock', { ttlMs: 300_000 })
      await citizen.accounts.add('slow', { write: ['slow/'], rate: 5 })
      /** Each opens a tab of its own, and prepares a write. */
      const writes = {
        'Saving slow/saved': ['keys&key=slow/saved', 'Save', () => page.getByLabel('Value').last().fill('new')],
        'Saving slow/created': ['keys&prefix=slow/created', 'Save', () => press('New key…')],
        'Deleting slow/deleted': [
          'keys&key=slow/deleted',
          'Delete',
          () => shows('dialog', 'Version').then(() => press('Delete…')),
        ],
        'Undoing changes of slow/undone': [
          'keys&history=slow/undone',
          'Undo',
          async () => {
            await shows('.past', 'mistake')
            await press('Undo…')
            await shows('.past', 'The undo changes')
          },
        ],
        'Freeing slow/lock': [
          'locks&prefix=slow/',
          'Free',
          () => page.getByRole('button', { name: 'Free slow/lock' }).click(),
        ],
        'Changing the limits of the account slow': ['clients&team=slow', 'Lift the limits', () => press('Lift… slow')],
      }
      const tabs = []
      for (const [what, [place, label, prepare]] of Object.entries(writes)) {
        page = await newPage()
        page.setDefaultTimeout(DEADLINE_MS)
        await page.goto(`${link}&view=${place}`)
        if (place.includes('&key=')) await shows('dialog', 'Version')
        await prepare()
        tabs.push({ tab: page, what, label })
      }
      const inEach = async (act) => {
        for (const { tab, what, label } of tabs) {
          page = tab
          await act(what, label)
        }
      }
      const president = await cluster.president()
      try {
        for (const name of cluster.names) if (name !== president) await cluster.signal(name, 'SIGSTOP')
        await inEach(async (what, label) => {
          await press(label)
          await page.evaluate("location.hash = 'view=machines'")
          await shows('#pending', `${what}: It is under way`)
          expect(await page.locator('dialog').count()).toBe(0)
        })
        // The outage must outlast a client's default deadline of 10 s. A correct page shows no event at that moment.
        await sleep(12_000)
      } finally {
        cluster.thaw()
      }
      await inEach((what) => shows('#pending', `${what}: It has passed.`))
      const { entries } = await citizen.page({ prefix: 'slow/' })
      expect(entries.map(({ key, value }) => `${key}=${value}`)).toEqual([
        'slow/created=',
        'slow/saved=new',
        'slow/undone=old',
      ])
      expect((await citizen.lockStatus('slow/lock')).holders).toEqual([])
      expect((await citizen.accounts.list()).accounts).toContainEqual(
        expect.objectContaining({ name: 'slow', rate: null }),
      )
      await page.reload()
      await shows('#pending', 'It has passed.')
      await expectUsable()
      await citizen.accounts.remove('slow')
      await citizen.deletePrefix('slow/')
    })

    test('asks before a reload drops a write, and then says that it does not know the outcome', async () => {
      await page.goto(`${link}&view=keys&prefix=dropped`)
      await isHealthy()
      await press('New key…')
      const asked = []
      page.on('dialog', (dialog) => asked.push(dialog.type()) && dialog.accept())
      try {
        for (const name of cluster.names) await cluster.signal(name, 'SIGSTOP')
        await press('Save')
        await page.reload()
        await shows('#pending', /Saving dropped: .*may have passed/)
      } finally {
        cluster.thaw()
      }
      expect(asked).toEqual(['beforeunload'])
    })

    test('follows Back and Forward, a double click on a folder, and a quota that locks have filled', async () => {
      const citizen = client()
      const deep = Array.from({ length: 30 }, (_, at) => [`!/in/${at}`, ''] as const)
      await citizen.putAll([[' ', 'blank'], ...deep])
      await citizen.limitPrefix('full/', 1_000)
      const held = await citizen.acquire('full/lock', { value: 'v'.repeat(300) })
      await page.goto(link)
      await show('Keys')
      await page.getByRole('link', { name: /^"\s"$/ }).click()
      await shows('dialog', 'Version')
      await page.goBack()
      await page.getByRole('dialog').waitFor({ state: 'detached' })
      await page.goForward()
      await shows('dialog', 'Version')
      expect(await page.locator('dialog').count()).toBe(1)
      await press('Cancel')
      await citizen.delete(' ')
      await shows('#keys tbody tr:first-child', '!/')
      await page.getByRole('link', { name: '!/', exact: true }).click()
      await page.getByRole('link', { name: '!/in/', exact: true }).dispatchEvent('click', { detail: 2 })
      expect(await page.getByLabel('Prefix').first().inputValue()).toBe('!/')
      await press('New key…')
      await page.getByLabel('Time to live').fill('1e9')
      expect(await page.getByLabel('Time to live').evaluate((field) => field.validity.rangeOverflow)).toBe(true)
      await press('Cancel')
      await show('Overview')
      await shows('#store .bar', /full\/locks take \d+%/)
      await page.locator('#store').getByRole('link', { name: 'full/' }).click()
      await shows('#locks', 'full/lock')
      await held?.release()
      await citizen.limitPrefix('full/', null)
      await citizen.deletePrefix('!/')
    })

    test('opens on the trouble before it, with values for the keyboard, the mouse and a finger', async () => {
      const killed = await cluster.president()
      await cluster.stopPriest(killed, 'SIGKILL')
      try {
        const elected = await cluster.president(killed)
        page = await newPage({ viewport: PHONE, hasTouch: true })
        page.setDefaultTimeout(DEADLINE_MS)
        await page.goto(link)
        await shows('#hour .moment', new RegExp(`${elected} presides. ${killed} is absent`, 'i'))
        await shows('#hour [data-name=rss]', `${killed} no sample`)
        // A priest that an earlier test has frozen has gaps too.
        await shows('#hour', new RegExp(`gaps in the samples of (\\w+, )*${killed}`))
        await shows('#happenings .absence', new RegExp(`${killed} is absent.\\d+ s ago`, 'i'))
        await shows('#happenings .election', new RegExp(`${elected} presides.* ago`, 'i'))
        await expectUsable()
        const slider = page.getByRole('slider')
        const step = async () => Number(await slider.getAttribute('aria-valuenow'))
        // The axis may move on between two keys, so this compares times and not steps.
        const back = async () => {
          await slider.press('ArrowLeft')
          return Date.parse(`2000-01-01T${(await slider.getAttribute('aria-valuetext'))?.slice(0, 8)}Z`)
        }
        expect(((await back()) - (await back()) + 86_400_000) % 86_400_000).toBe(5_000)
        expect(await slider.getAttribute('aria-valuetext')).toMatch(/UTC.*Writes.*Reads.*Refusals.*sync.*Memory/)
        const chart = page.locator('#hour [data-name=writes] [role=img]')
        // News above the charts can push them away from the finger, before the browser moves the focus.
        await chart.evaluate((element) => {
          const push = () => element.closest('.charts')?.style.setProperty('top', '300px')
          element.addEventListener('pointerup', push, { once: true })
        })
        await chart.tap({ position: { x: 200, y: 30 } })
        const tapped = await step()
        expect([tapped > 1, await page.locator('.pointer').isVisible()]).toEqual([true, true])
        // A mouse really leaves charts that are pushed away, so they now stay in place.
        await page.locator('.charts').evaluate(({ style, clientWidth }) => {
          style.cssText = `position: fixed; top: 100px; z-index: 9; width: ${clientWidth}px`
        })
        await chart.hover({ position: { x: 100, y: 30 } })
        expect(await step()).toBeLessThan(tapped)
        await page.mouse.move(0, 0)
        expect(await page.locator('.pointer').isVisible()).toBe(false)
        await slider.press('ArrowLeft')
        expect(await page.locator('.pointer').isVisible()).toBe(true)
        await slider.blur()
        expect(await page.locator('.pointer').isVisible()).toBe(false)
      } finally {
        cluster.startPriest(killed)
      }
      await isHealthy()
    })

    test('works through a restart of each priest, and shows an absent one, a lost majority and a full store', async () => {
      await page.goto(link)
      for (const name of cluster.names) {
        await isHealthy()
        await cluster.stopPriest(name)
        await shows('#problems [data-name=absent]', name)
        cluster.startPriest(name)
      }
      await isHealthy()
      for (const name of ['alpha', 'beta']) await cluster.signal(name, 'SIGSTOP')
      await shows('#alarm', 'majority needs 2').finally(() => cluster.thaw())
      await isHealthy()
      const citizen = client()
      await citizen.putAll(['a', 'b'].map((key) => [`large/${key}`, 'v'.repeat(600_000)] as const))
      await citizen.limitMemory(2 ** 20)
      await shows('.unavailable #problems', 'A full store')
      await shows('#decrees li', 'large/b')
      await expectUsable()
      page = await inNewTab(page.getByRole('link', { name: 'A full store' }))
      await shows('h2:target', 'A full store')
      await citizen.limitMemory(2 ** 27)
    })

    test('stays small with 20,000 keys, and with 2,000 changes of one', async () => {
      const citizen = client()
      await citizen.putAll(Array.from({ length: 20_000 }, (_, index) => [`many/${index}`, 'v'] as const))
      for (let round = 0; round < 4; round++)
        await Promise.all(Array.from({ length: 500 }, () => citizen.increment('counter')))
      await page.goto(link)
      await show('increment counter')
      await shows('.past', 'of 2,000')
      await press('Oldest')
      await shows('.past li:last-child ins', /^\+ 1$/)
      await press('Close')
      await show('Keys')
      await show('many/')
      await shows('#keys tr', 'many/0')
      await press('Sizes')
      await shows('.sizes', /about .* in 20,000 keys.*all others19,988/)
      await citizen.deletePrefix('many/')
      await press('Deleted keys')
      await shows('.past li:only-child', '20,000 keys in many/')
      await page.locator('.past .folder').press('Enter')
      await shows('.past', 'of 20,000')
      expect(await page.locator('*').count()).toBeLessThan(1_500)
    })

    /** The history of the restored parliament begins after these were written. */
    const before = [
      ['old/db', '{"host":"a","port":1}'] as const,
      ...Array.from({ length: 120 }, (_, at) => [`old/flags/${at}`, `${at}`] as const).sort(([a], [b]) =>
        a < b ? -1 : 1,
      ),
    ]

    test('follows a restore, and brings back a value from before it', async () => {
      await client().putAll([['ancient', 'old'], ...before])
      const [backup, restored] = [join(cluster.folder, 'backup'), join(cluster.folder, 'restored')]
      await cluster.json('backup', '--to', backup)
      await page.goto(`${link}&view=keys`)
      const { parliament } = await cluster.json('restore', backup, '--dir', restored, '--keep-secrets')
      const create = async (key: string) => {
        await press('New key…')
        await page.getByRole('dialog').getByLabel('Key').fill(key)
        await press('Save')
      }
      await create('not in the backup')
      await page.getByRole('dialog').waitFor({ state: 'detached' })
      for (const name of cluster.names) await cluster.signal(name, 'SIGSTOP')
      await create('cut off')
      await shows('#pending', 'under way')
      await press('Close')
      for (const name of cluster.names) await cluster.stopPriest(name, 'SIGKILL')
      for (const name of cluster.names) {
        rmSync(cluster.folderOf(name), { recursive: true })
        renameSync(join(restored, name), cluster.folderOf(name))
      }
      await Promise.all(cluster.names.map((name) => cluster.startPriest(name).says('listening')))
      await shows('#pending', /cut off: The outcome is unknown.*parliament was replaced/)
      await press('Cancel')
      await shows('#verdict.healthy', String(parliament).slice(0, 8))
      expect((await client().get('cut off')).value).toBe(null)
      await client().delete('ancient')
      await press('Deleted keys')
      await press('Put back…')
      await shows('dialog ins', 'old')
    })

    test('undoes changes of settings that are older than the history, with one confirmation of its plan', async () => {
      const valuesOf = async () =>
        (await client().page({ prefix: 'old/' })).entries.map(({ key, value }) => [key, value])
      const citizen = client()
      await citizen.put('old/db', '{"host":"a","port":2}')
      await page.goto(`${link}&view=keys`)
      await page.getByRole('searchbox').first().fill('old/d')
      await show('old/db')
      await press('History')
      await shows('.past del', /^- +"port":1$/)
      await press('Undo…')
      await shows('.past', 'changes 1 key in one decree')
      await press('Undo')
      await shows('.past li:first-child ins', '"port":1')
      await shows('.past [role=status]', 'changed 1 key')
      await press('Close')

      await citizen.put('old/flags/brief', '', { ttlMs: 600_000 })
      await citizen.deletePrefix('old/flags/')
      await page.getByRole('searchbox').first().fill('old/')
      await page.setViewportSize(PHONE)
      await press('Folder history')
      await shows('.past li:first-child', '121 deleted')
      await press('Undo…')
      await shows('.past', 'changes 120 keys in one decree')
      await shows('.past li', 'old/flags/brief had a lease or a TTL')
      await expectUsable()
      await citizen.put('old/flags/0', 'theirs')
      await press('Undo')
      await shows('.past [role=status]', 'old/flags/0 has changed meanwhile')
      await shows('.past li', 'old/flags/0 was changed later')
      expect(await valuesOf()).toHaveLength(2)
      await press('Undo')
      await page.locator('[aria-label=plan]').waitFor({ state: 'detached' })
      expect(await valuesOf()).toEqual(before.map(([key, value]) => [key, key === 'old/flags/0' ? 'theirs' : value]))

      await citizen.put('old/db', 'first mistake')
      const { decree } = await citizen.put('old/new', 'second mistake')
      await press('Close')
      await press('Folder history')
      await page.locator('.past li:nth-child(2)').getByRole('button', { name: 'Undo…' }).press('Enter')
      await shows('.span', 'quick succession')
      await press('Up to the latest')
      await shows('.past li', 'old/new is deleted')
      expect(await page.getByLabel('To decree').inputValue()).toBe(`${decree}`)
      await press('Undo')
      await page.locator('[aria-label=plan]').waitFor({ state: 'detached' })
      expect([(await citizen.get('old/db')).value, (await citizen.get('old/new')).value]).toEqual([
        before[0]?.[1],
        null,
      ])
    })

    test('undoes the deletion of a folder from its one row, and no write between its decrees', async () => {
      const citizen = client()
      // The first decree is full, as that of a larger folder is.
      const keys = [...Array.from({ length: 1_000 }, (_, i) => `gone/a/${i}`), 'gone/b/1']
      await citizen.putAll(keys.map((key) => [key, 'old'] as const))
      await Promise.all([
        citizen.deletePrefix('gone/a/'),
        citizen.put('gone/new', 'kept'),
        citizen.deletePrefix('gone/b/'),
      ])
      await page.goto(`${link}&view=keys&prefix=gone/`)
      await press('Deleted keys')
      await shows('.past li:only-child', '1,001 keys in gone/')
      await press('Undo…')
      await shows('.past', 'changes 1,001 keys')
      await press('Undo')
      await shows('.past', 'no deleted keys')
      const { entries } = await citizen.page({ prefix: 'gone/' }, { limit: 2_000 })
      expect(entries.map(({ value }) => value)).toEqual([...keys.map(() => 'old'), 'kept'])
    })

    test('leaves the focus where the user has put it while a history was read', async () => {
      await client().put('focus/a', '')
      await page.goto(`${link}&view=keys&prefix=focus/`)
      await shows('#keys a', 'focus/a')
      await page.evaluate(`{
        const named = (name) => [...document.querySelectorAll('button')].findLast((one) => one.textContent === name)
        named('Folder history').click()
        named('Close').focus()
      }`)
      await shows('.past li', 'focus/a')
      expect(await page.evaluate('document.activeElement.textContent')).toBe('Close')
    })

    test('gives no verdict without the token, nor once the console has ended', async () => {
      await page.goto(new URL(link).origin)
      await shows('#verdict.unknown', 'parliament console')
      await page.goto(link)
      await isHealthy()
      await running.stop('SIGINT')
      await shows('#verdict.unknown', 'parliament console')
    })
  },
)
