import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../testing/eventually.js'
import { Cluster } from '../testing/processes/cluster.js'
import { Process } from '../testing/processes/process.js'
import { programOf } from '../testing/processes/releases.js'
import { ControlPlane, canRunKubernetes } from './packed/control-plane.ts'

/** Runs the manifest and the manual's lines with kubectl, under the policy `restricted`. The priests run beside it. */

const ROOT = join(__dirname, '..')
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')
const manual = (name: string) => read(`docs/operations/${name}.md`)
const blocksOf = (name: string) =>
  [...manual(name).matchAll(/^```sh\n([^`]*(?:kubectl|restore\.sh)[^`]*)^```/gm)].map(([, lines = '']) => lines)
const inRunbook = (start: string) => new RegExp(`\`(kubectl ${start}[^\`]*)\``).exec(manual('RUNBOOK'))?.[1] ?? 'false'

/**
 * `exec` needs a kubelet, so its command runs here, on the volume's folder. The volume CUT gets broken streams. With
 * `scale up` in its place, a controller starts the priests meanwhile.
 */
const KUBECTL = `#!/usr/bin/env bash
where=(); while [[ $1 == --* ]]; do where+=("$1"); shift; done
real() { PATH=$REAL_PATH kubectl "\${where[@]}" "$@"; }
[[ $1 == exec ]] || { real "$@"; exit; }
[[ $CUT != 'scale up' ]] || real scale statefulset parliament --replicas=3 >&2
shift; [[ $1 == -i ]] && shift
claim=$(real get pod "$1" -o 'jsonpath={..claimName}') || exit
shift 2
scratch=$(mktemp -d -p .)
line=$(printf '%q ' "$@" | sed -E "s|/data|$claim|; s|/charter|$PARLIAMENT_CHARTER|; s|/scratch|$scratch|g; $HOSTS")
[[ $claim == "$CUT" ]] || exec bash -c "$line"
head -c 200 | bash -c "$line" | head -c 200
`

jest.setTimeout(400_000)

test('the manual has no other blocks for Kubernetes than those that run below', () => {
  expect(['BACKUP', 'ROLL', 'RUNBOOK'].map((name) => blocksOf(name).length)).toEqual([3, 2, 0])
})

if (!canRunKubernetes) console.warn('The tests of Kubernetes are skipped, for lack of Linux or micromamba.')
else
  describe('Kubernetes', () => {
    let cluster: Cluster
    let folder: string
    let plane: ControlPlane
    const at = (name: string) => join(folder, name)
    const hostsOf = (...numbers: number[]) =>
      numbers.map((n) => ({ name: `parliament-${n}`, disk: at(`data-parliament-${n}`) }))

    async function sh(lines: string, CUT = ''): Promise<string> {
      const HOSTS = cluster.names
        .map((name) => `s|${name}=${name}.parliament.default.svc|${cluster.hostOf(name)}|`)
        .join(';')
      const env = {
        ...plane.env,
        PATH: `${at('bin')}:${plane.env.PATH}`,
        REAL_PATH: plane.env.PATH,
        PARLIAMENT_CHARTER: cluster.charter,
        HOSTS,
        CUT,
      }
      const shell = new Process(['bash', '-ec', lines], { cwd: folder, env, input: '' })
      if ((await shell.end(200_000)) !== 0) throw new Error(`${shell}`)
      return shell.stdout
    }
    const pods = async () => (await sh('kubectl get pods -l part!=backup -o name')).split('\n').length - 1
    const hasPods = (count: number) => eventually(`${count} pods`, async () => (await pods()) === count || null)

    const create = (object: object) =>
      sh(`echo '${JSON.stringify({ apiVersion: 'v1', ...object })}' | kubectl create -f -`)
    const onTerminal = (line: string, typed: string) => `echo ${typed} | script -qec '${line.trim()}' /dev/null`

    /** There is no provisioner, so each claim gets a volume that exists only as an object. */
    async function bindClaims(): Promise<void> {
      for (const name of cluster.names) {
        const claimRef = { namespace: 'default', name: `data-${name}` }
        const spec = {
          claimRef,
          capacity: { storage: '10Gi' },
          accessModes: ['ReadWriteOnce'],
          hostPath: { path: folder },
        }
        await create({ kind: 'PersistentVolume', metadata: { name }, spec })
      }
      const claims = cluster.names.map((name) => `pvc/data-${name}`).join(' ')
      await sh(`kubectl wait --for=jsonpath={.status.phase}=Bound --timeout=2m ${claims}`)
    }

    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), 'kubernetes-'))
      cluster = new Cluster({ dir: at('island'), hosts: hostsOf(0, 1, 2) })
      plane = new ControlPlane(folder)
      await plane.start()
      await cluster.start()
      mkdirSync(at('bin'))
      writeFileSync(at('bin/kubectl'), KUBECTL, { mode: 0o755 })
      writeFileSync(at('bin/parliament'), `#!/bin/sh\nexec node '${programOf()}' "$@"\n`, { mode: 0o755 })
      cpSync(join(ROOT, 'deploy/kubernetes'), folder, { recursive: true })
      cpSync(cluster.charter, at('charter'), { recursive: true })
      await sh('kubectl label namespace default pod-security.kubernetes.io/enforce=restricted')
    })
    afterAll(async () => {
      await Promise.all([plane.stop(), cluster.remove()])
      rmSync(folder, { recursive: true, force: true })
    })

    test('the steps in the manifest give three pods, and that of the backup is admitted too', async () => {
      await sh(
        `${read('deploy/kubernetes/parliament.yaml')
          .match(/(?<=^# {3})kubectl .*/gm)
          ?.join('\n')}`,
      )
      await hasPods(3)
      await sh('kubectl create job now --from=cronjob/parliament-backup')
      await eventually(
        'the pod of the backup',
        async () => (await sh('kubectl get pods -l part=backup -o name')) || null,
      )
      expect(await sh('kubectl get pods -o jsonpath={..imagePullPolicy}')).not.toContain('Always')
      await sh(inRunbook('exec'))
    })

    test('a restore stops at each broken copy, and can be run again', async () => {
      const [backUp = '', fetch = '', restore = ''] = blocksOf('BACKUP')
      await cluster.citizen().put('colour', 'green')
      await expect(sh(backUp, 'data-parliament-0')).rejects.toThrow('now.backup')
      await sh(`${backUp}mkdir parliament-backups; mv now.backup parliament-backups`)
      await cluster.citizen().put('colour', 'wrong')
      await expect(sh(fetch, 'parliament-backups')).rejects.toThrow('gzip')
      await expect(sh(restore)).rejects.toThrow('not touched')
      expect([existsSync(at('backups')), await pods()]).toEqual([false, 3])
      await sh(fetch)
      await expect(sh(restore)).rejects.toThrow('data-parliament-0 has no volume')
      await bindClaims()

      const names = cluster.names.map((name) => `${name}=${name}.staging.example.org`).join(' ')
      const drill = `export PARLIAMENT_CHARTER=$PWD/staging; parliament init ${names}; ${restore}`
      await expect(sh(drill)).rejects.toThrow(/context test, namespace default: it shares no authority/)
      await expect(sh(onTerminal(restore, 'no'))).rejects.toThrow(/namespace default\..*keys: 1\..*not touched/s)
      expect(await pods()).toBe(3)

      await cluster.stop()
      await expect(sh(onTerminal(restore, 'yes'), 'scale up')).rejects.toThrow('scaled the priests up again')
      await expect(sh(restore, 'data-parliament-1')).rejects.toThrow('stopped')
      expect(await pods()).toBe(0)
      expect(await sh(onTerminal(`${restore.trim()} --yes`, 'no'))).toContain('Once the pods run')
      await hasPods(3)
      await cluster.start()
      await cluster.all('vote', ({ state }) => state === 'legislator')
      expect((await cluster.citizen().get('colour')).value).toBe('green')
    })

    test('the parliament grows and shrinks', async () => {
      const [grow = '', shrink = ''] = blocksOf('ROLL')
      for (const name of await cluster.addHosts(...hostsOf(3, 4))) cluster.startPriest(name)
      await sh(grow)
      await hasPods(5)
      await sh(shrink)
      expect([await pods(), (await cluster.citizen().roll()).seats.length]).toEqual([3, 3])
    })

    test('the runbook gives a priest on a dead node a new pod and a new volume', async () => {
      await cluster.stop()
      const ids = async () =>
        (await sh('kubectl get pod/parliament-2 pvc/data-parliament-2 -o jsonpath={.items[*].metadata.uid}')).split(' ')
      await create({ kind: 'Node', metadata: { name: 'dead' } })
      await create({ kind: 'Binding', metadata: { name: 'parliament-2' }, target: { kind: 'Node', name: 'dead' } })
      const before = await ids()
      await sh(['delete pvc', 'delete pod', 'delete node'].map(inRunbook).join('\n').replace('NAME', 'dead'))
      const areNew = async () => (await ids().catch(() => before)).every((id) => !before.includes(id)) || null
      expect(await eventually('a new pod and volume', areNew, 180_000)).toBe(true)
    })
  })
