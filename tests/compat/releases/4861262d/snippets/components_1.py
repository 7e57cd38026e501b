from wavetank import KubeConfig, ProfileConfig, SchedulerConfig

packing = ProfileConfig("batch", scoring_strategy="MostAllocated", disabled=("ImageLocality",))
config = KubeConfig(schedulers=(SchedulerConfig(), SchedulerConfig((packing,))))
