import { spawnSync } from 'node:child_process'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { get, request } from 'node:https'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { eventually } from '../../testing/eventually.js'
import { freePorts } from '../../testing/processes/machine.js'
import { Process } from '../../testing/processes/process.js'

const has = (name: string) => spawnSync('sh', ['-c', `command -v ${name}`]).status === 0
const isInstalled = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl'].every(has)
export const canRunKubernetes = process.platform === 'linux' && (isInstalled || has('micromamba'))

const PODS = '/api/v1/namespaces/default/pods'

/**
 * A real API server with its controllers, on loopback. A kubelet would change settings of the kernel, so there is none:
 * each pod is only marked as running.
 */
export class ControlPlane {
  readonly env: NodeJS.ProcessEnv
  private readonly folder: string
  private readonly processes: Process[] = []

  constructor(folder: string) {
    this.folder = folder
    const PATH = `${process.env.PATH}:${folder}/programs/bin`
    this.env = { PATH, HOME: folder, KUBECONFIG: join(folder, 'kubeconfig') }
  }

  async start(): Promise<void> {
    const { folder, env } = this
    if (!isInstalled) {
      const words = 'micromamba create -y -q -c conda-forge kubernetes-server=1.34 etcd -p'.split(' ')
      const installing = new Process([...words, join(folder, 'programs')])
      if ((await installing.end(300_000)) !== 0) throw new Error(`${installing}`)
    }
    const [client, peer, port] = await freePorts(3)
    const [token, store, ca] = [randomUUID(), `http://127.0.0.1:${client}`, join(folder, 'certs/apiserver.crt')]
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    writeFileSync(join(folder, 'key'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
    writeFileSync(join(folder, 'tokens'), `${token},admin,admin,system:masters\n`)
    const config = {
      clusters: [{ name: 'test', cluster: { server: `https://127.0.0.1:${port}`, 'certificate-authority': ca } }],
      users: [{ name: 'test', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    }
    writeFileSync(join(folder, 'kubeconfig'), JSON.stringify(config))
    const launch = (line: string) => new Process(line.split(/\s+/), { cwd: folder, env })
    const succeeds = (line: string) => eventually(line, async () => (await launch(line).end()) === 0 || null, 120_000)
    this.processes.push(
      launch(
        `etcd --listen-client-urls ${store} --advertise-client-urls ${store} --listen-peer-urls http://127.0.0.1:${peer}`,
      ),
      launch(`kube-apiserver --etcd-servers=${store} --bind-address=127.0.0.1 --advertise-address=127.0.0.1
        --endpoint-reconciler-type=none --secure-port=${port} --cert-dir=certs --token-auth-file=tokens
        --service-account-key-file=key --service-account-signing-key-file=key --service-account-issuer=test`),
    )
    await succeeds('kubectl get --raw /readyz').catch((error) =>
      Promise.reject(new Error(`${error}\n${this.processes}`)),
    )
    this.processes.push(
      launch(
        'kube-controller-manager --kubeconfig=kubeconfig --secure-port=0 --leader-elect=false --flex-volume-plugin-dir=plugins',
      ),
    )
    await succeeds('kubectl get serviceaccount default')

    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/merge-patch+json' }
    const access = { host: '127.0.0.1', port, ca: readFileSync(ca), headers, agent: false }
    const running = JSON.stringify({ status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] } })
    const mark = (line: string) => {
      const { type, object } = JSON.parse(line)
      if (type === 'ADDED')
        request({ ...access, method: 'PATCH', path: `${PODS}/${object.metadata.name}/status` })
          .on('error', () => {})
          .end(running)
    }
    get({ ...access, path: `${PODS}?watch=1&resourceVersion=0` }, (input) =>
      createInterface({ input })
        .on('line', mark)
        .on('error', () => {}),
    ).on('error', () => {})
  }

  async stop(): Promise<void> {
    await Promise.all(this.processes.map((each) => each.stop('SIGKILL')))
  }
}
