from wavetank.model.apiserver.admission.config import Admission, plugins

Admission(plugins(enable=["ServiceAccount"], disable=["Priority"]))
