import { webVariant } from '../matrix.ts'
import { describeContract } from '../suite.ts'

await describeContract('[DC1]', [webVariant], { withSlowCases: false })
