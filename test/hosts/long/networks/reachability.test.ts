/**
 * Who reaches whom on seeded layouts of bridges, in Shoal and in dockerd 28. SEED=n begins with another seed, SEEDS=n
 * runs so many.
 */
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'
import { assertSameReach, buildBoth, chooseSeeds, type Built } from './reachability/compare.ts'
import { lanAddress, subnetOf, type Layout } from './reachability/layout.ts'
import { makeBridges, NEIGHBOUR, SECOND } from './reachability/make-layout.ts'
import { listProbes } from './reachability/prober.ts'
import {
  BRIDGE,
  buildLayout,
  buildProbe,
  importImage,
  labHost,
  labMachine,
  prepareMachines,
} from './reachability/site.ts'

const NAME = 'shoallongreach'
const probe = await buildProbe()
after(async () => {
  await dispose(probe)
})

/** The neighbour has routes to all subnets of the host. The stranger has none, so it shows what is masqueraded. */
async function build(lab: Lab | Peer, layout: Layout): Promise<Built> {
  const host = labHost(lab, 1)
  const neighbour = labMachine(lab, 'neighbour', NEIGHBOUR)
  const site = { hosts: [host], others: [neighbour, labMachine(lab, 'stranger', BRIDGE)] }
  copyFileSync(join(probe.folder, 'probe'), join(lab.folder, 'probe'))
  await prepareMachines(site)
  const routes = layout.networks.flatMap(network =>
    ([4, 6] as const).map(family => `ip route add ${subnetOf(network, family)} via ${lanAddress(1, family)}`),
  )
  await neighbour.sh(routes.join('\n'))
  await host.sh([`ip address add ${lanAddress(SECOND, 4)}/24 dev eth0`, ...layout.savedRules].join('\n'))
  await lab.start(1, ...layout.daemonFlags)
  await importImage(site, probe.folder)
  const places = await buildLayout(site, layout)
  return { places, probes: listProbes(layout, places) }
}

for (const seed of chooseSeeds(8))
  test(`the bridges of seed ${seed} let through what those of dockerd do`, async t => {
    const layout = makeBridges(seed)
    await using lab = await Lab.up(NAME, 0, { images: false, idleHosts: 2 })
    await using peer = await Peer.idle(`${NAME}p`, 2)
    const built = await buildBoth(layout, build(lab, layout), build(peer, layout))
    await assertSameReach(t, layout, built, { wholeRounds: 1, repeats: 2, quietMs: 2400 })
  })
