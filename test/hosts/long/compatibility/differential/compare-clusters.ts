import { after, before } from 'node:test'
import { dispose } from '../../../../support/dispose.ts'
import { Lab } from '../../../../support/lab.ts'
import { Peer } from '../../../../support/peer.ts'
import { CLUSTER_SUBJECTS } from '../cluster-cases/all-cases.ts'
import { CLUSTER_DIFFERENCES } from '../cluster-cases/differences.ts'
import { Cluster } from './cluster.ts'
import { Daemon } from './daemon.ts'
import { testScenarios } from './scenario-tests.ts'

const HOSTS = [1, 2, 3]
const MANAGERS = 2

/**
 * Runs the scenarios of a subject with the stock CLI on a Docker Swarm of three hosts and on Shoal: once both have
 * settled, exit status, output and error texts must be the same.
 */
export function compareClusters(subject: keyof typeof CLUSTER_SUBJECTS): void {
  let lab: Lab
  let peer: Peer
  before(async () => {
    lab = await Lab.up(`sd${subject}`, HOSTS.length)
    peer = await Peer.up(`dd${subject}`, HOSTS.length)
    await Promise.all([lab.form(HOSTS.length, MANAGERS), peer.form(MANAGERS)])
  })
  after(async () => {
    await dispose(lab, peer)
  })

  testScenarios(Object.entries(CLUSTER_SUBJECTS[subject]), CLUSTER_DIFFERENCES, () => ({
    theirs: new Cluster(HOSTS.map(host => new Daemon(peer.socket(host)))),
    ours: new Cluster(HOSTS.map(host => new Daemon(lab.socket(host)))),
  }))
}
