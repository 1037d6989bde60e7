import type { ServiceSpec } from '../../api/generated/specs.ts'
import { hasCode } from '../../base/errors.ts'
import { randomInt, type Random } from '../../base/random.ts'

const QUALITIES = [
  'amber',
  'brave',
  'calm',
  'daring',
  'eager',
  'fluent',
  'gentle',
  'hardy',
  'ivory',
  'jolly',
  'keen',
  'lively',
  'mellow',
  'nimble',
  'open',
  'patient',
  'quiet',
  'rapid',
  'steady',
  'tidal',
  'upbeat',
  'vivid',
  'warm',
  'young',
  'zesty',
]
const FISH = [
  'anchovy',
  'barbel',
  'carp',
  'dory',
  'eel',
  'flounder',
  'grayling',
  'herring',
  'ide',
  'jack',
  'koi',
  'ling',
  'mullet',
  'nase',
  'opah',
  'perch',
  'ray',
  'sprat',
  'tench',
  'vendace',
  'whiting',
  'zander',
]

const DIGITS_MAX = 8

/** A random name: adjective_noun. Not unique. */
export function randomName(random: Random): string {
  return `${QUALITIES[randomInt(random, QUALITIES.length)]}_${FISH[randomInt(random, FISH.length)]}`
}

/** Creates a service that has a random name, with other names while that is taken. */
export async function withFreeName<T>(
  first: ServiceSpec,
  random: Random,
  create: (spec: ServiceSpec) => Promise<T>,
): Promise<T> {
  for (let spec = first, digits = 1; ; digits++) {
    try {
      return await create(spec)
    } catch (error) {
      if (!hasCode(error, 'name-conflict') || spec.annotations === undefined || digits > DIGITS_MAX) throw error
      const name = `${randomName(random)}${randomInt(random, 10 ** digits)}`
      spec = { ...spec, annotations: { ...spec.annotations, name } }
    }
  }
}
