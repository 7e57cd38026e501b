@frozen
class ServiceAccount:
    kind: ClassVar[str] = "ServiceAccount"

    metadata: ObjectMeta
    rest: Rest = NOTHING
