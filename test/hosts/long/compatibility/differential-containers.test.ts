import { compareEngines } from './differential/compare-engines.ts'

compareEngines('containers')
