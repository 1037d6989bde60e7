/** What a host's disks mean for the place of Shoal's data. Pure. */
import { binarySize } from '../../base/human-size.ts'
import type { Finding } from './findings.ts'

const DEFAULT_DATA_ROOT = '/var/lib/shoal'
/** Smaller disks, and smaller gains of room, are not worth a line. */
const BYTES_MIN = 2 ** 30

interface MountedDisk {
  readonly point: string
  readonly freeBytes: number
}

export interface HostDisks {
  /** The data root in daemon.json, if it has one. */
  readonly dataRoot: string | undefined
  readonly mounted: readonly MountedDisk[]
  /** Whole disks of which nothing is mounted. They may still hold data. */
  readonly unused: readonly { readonly device: string; readonly bytes: number }[]
  /** The mount points that a boot mounts. */
  readonly inFstab: readonly string[]
}

/** @param all the values of survey-host.sh */
export function parseDisks(all: (key: string) => readonly string[]): HostDisks {
  const rows = (key: string): readonly string[][] => all(key).map(line => line.split(' '))
  return {
    dataRoot: all('root')[0],
    mounted: rows('mounted').map(([point = '', free]) => ({ point, freeBytes: Number(free) })),
    unused: rows('unused').map(([device = '', bytes]) => ({ device, bytes: Number(bytes) })),
    inFstab: all('fstab'),
  }
}

/** @param chosen the data root that the command sets */
export function diskFindings(disks: HostDisks, chosen: string | undefined): readonly Finding[] {
  const { mounted, unused, inFstab } = disks
  const root = chosen ?? disks.dataRoot ?? DEFAULT_DATA_ROOT
  const holds = (point: string): boolean => point === '/' || `${root}/`.startsWith(`${point}/`)
  const own = mounted.filter(({ point }) => holds(point)).sort((a, b) => b.point.length - a.point.length)[0]
  const [largest] = mounted.toSorted((a, b) => b.freeBytes - a.freeBytes)
  const texts = inFstab
    .filter(point => holds(point) && !mounted.some(disk => disk.point === point))
    .map(
      point => `/etc/fstab names ${point}, which is not mounted: the daemon will wait for it, since it holds ${root}`,
    )
  if (own !== undefined && chosen !== undefined) {
    const lack = own.point === '/' || inFstab.includes(own.point) ? '' : ', and no line in /etc/fstab'
    texts.push(`${root} is on the disk at ${own.point}, which has ${binarySize(own.freeBytes, 3)} free${lack}`)
  } else if (own !== undefined && largest !== undefined && largest.freeBytes > own.freeBytes + BYTES_MIN)
    texts.push(
      `${largest.point} has ${binarySize(largest.freeBytes, 3)} free, and ${root} only ` +
        `${binarySize(own.freeBytes, 3)}. To keep the data there, add ` +
        `--engine-opt data-root=${largest.point.replace(/\/$/, '')}/shoal`,
    )
  for (const { device, bytes } of unused.filter(({ bytes }) => bytes >= BYTES_MIN))
    texts.push(
      `the disk ${device} (${binarySize(bytes, 3)}) is not mounted. To keep the data there, first mount it at ${root}`,
    )
  return texts.map(text => ({ kind: 'note', text }))
}

/** A daemon with another data root is another node. */
export function leftDataRisk(clusterData: string | undefined, chosen: string | undefined): string | undefined {
  if (clusterData === undefined || chosen === undefined || chosen === clusterData) return undefined
  return `its cluster and volumes stay in ${clusterData}, and its containers end: data-root=${chosen} moves no data`
}
