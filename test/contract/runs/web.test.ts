import { webVariant } from '../matrix.ts'
import { describeContract } from '../suite.ts'

await describeContract('', [webVariant], { withSlowCases: false })
