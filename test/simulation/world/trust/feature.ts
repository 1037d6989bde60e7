/** The cluster's authority: join tokens, the certificates of nodes, the rotation of the root, and autolock. */
import { CA_RPC, MANAGER_ADMIN_RPC } from '../../../../src/api/generated/methods.ts'
import { streamOf } from '../../../../src/base/rpc.ts'
import { fetchRootCa, requestCertificate, type IssuedCertificate } from '../../../../src/ca/ca-client.ts'
import { createRootCa, type RootCaKeyPair } from '../../../../src/ca/root-ca.ts'
import { expectRefusal, insist, oneOf } from '../commands.ts'
import type { WorldFeature } from '../feature.ts'
import { updateCluster } from '../services.ts'
import type { World } from '../world.ts'
import { TrustObserver } from './trust-observer.ts'

const INVARIANT = 'SecretsStayPrivate'
const WATCH_MS = 5_000
const CFSSL = { protocol: 'cfssl', url: 'https://ca.test/sign', options: {}, caCertPem: '' }

export const TRUST: WorldFeature<TrustObserver> = {
  name: 'trust',
  share: 0.08,
  actions: [
    oneOf('trust', 10, {
      'docker swarm ca --rotate': (world, { number }) => updateCluster(world, { caForceRotate: number }),
      'docker swarm ca --rotate with a root of its own, twice': async world => {
        const signingCa = createRootCa({ nowMs: world.clock.nowMs(), random: world.sim.random })
        await updateCluster(world, {}, { signingCa })
        await updateCluster(world, {}, { signingCa })
      },
      'docker swarm ca --rotate, then back to the present root': async (world, { number }) => {
        const signingCa = rootOf(world)
        await updateCluster(world, { caForceRotate: number })
        await updateCluster(world, {}, { signingCa })
      },
      'docker swarm ca --rotate with a root whose key nobody has': world => {
        const { certPem } = createRootCa({ nowMs: world.clock.nowMs(), random: world.sim.random })
        return expectRefusal(
          world,
          'Converges',
          'a root that cannot sign',
          updateCluster(world, {}, { signingCa: { certPem, keyPem: '' } }),
        )
      },
      'docker swarm update --external-ca, with one that is down': async world => {
        // During a rotation the next root signs, so an authority of the present one is not asked.
        if (world.view.cluster()?.rootCa?.rotation !== undefined) return
        const update = updateCluster(world, { externalCas: [CFSSL] })
        await expectRefusal(world, 'Converges', 'an authority that is down', update)
      },
      'a machine joins, fails to start, and withdraws': world => joinAndLeave(world, tokensOf(world).worker),
      'a machine joins as a manager, and is removed': world => joinAndLeave(world, tokensOf(world).manager),
      'docker swarm join-token --rotate, then a join with the old token': async world => {
        const old = tokensOf(world)
        await updateCluster(world, {}, { rotateWorkerToken: true, rotateManagerToken: true })
        await expectRefusal(world, INVARIANT, 'a rotated token', joinAndLeave(world, old.worker))
      },
      'HOST renews an expired certificate': (world, { host }) => world.observerOf(TRUST).renewByKey(world.host(host)),
      'docker swarm update --autolock, then unlock-key --rotate': async world => {
        await updateCluster(world, { autoLockManagers: true })
        // The first answer of a follower may be from before the update.
        let last: string | undefined
        await world.forAtMost(WATCH_MS, async signal => {
          const keys = world.stream(MANAGER_ADMIN_RPC.watchUnlockKey, streamOf({}), signal)
          await updateCluster(world, {}, { rotateUnlockKey: true })
          for await (const { unlockKey } of keys) last = unlockKey
        })
        if (last === '' && world.isCalm()) world.violate(INVARIANT, 'a manager has no unlock key')
      },
    }),
  ],
  observe: world => new TrustObserver(world),
}

function rootOf({ view }: World): RootCaKeyPair {
  const { certPem = [], keyPem = [] } = view.cluster()?.rootCa ?? {}
  return { certPem: Buffer.from(certPem).toString(), keyPem: Buffer.from(keyPem).toString() }
}

function tokensOf({ view }: World): { readonly worker: string; readonly manager: string } {
  return view.cluster()?.rootCa?.joinTokens ?? { worker: '', manager: '' }
}

/** The machine never opens a session. Its node is removed also if the answer to its request was lost. */
async function joinAndLeave(world: World, token: string): Promise<void> {
  const { clock, sim } = world
  const [dialer, { address }] = [sim.network.createDialer(), (world.leader ?? world.host('h1')).manager]
  const rootCertPem = await fetchRootCa({ dialer, address, token, clock })
  try {
    const issued = await requestCertificate({ dialer, address, token, rootCertPem, nowMs: clock.nowMs() })
    await withdraw(world, address, issued)
  } finally {
    await clock.sleep(WATCH_MS)
    for (const { id } of world.view.list('node'))
      if (!world.hosts.some(({ name }) => name === id)) await insist(world, () => removeNode(world, id))
  }
}

async function withdraw(world: World, address: string, { identity }: IssuedCertificate): Promise<void> {
  await using client = world.sim.network.createDialer({ identity }).dial(address)
  await client.unary(CA_RPC.withdraw, {}, { timeoutMs: WATCH_MS })
}

function removeNode(world: World, id: string): Promise<void> {
  return world.control().remove('node', id, { force: true })
}
