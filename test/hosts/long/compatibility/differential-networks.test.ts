import { compareEngines } from './differential/compare-engines.ts'

compareEngines('networks')
